/** Returns a name for SQL. DuckDB has no empty names and none with NUL: see `isQuotable`. */
export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}

export function isQuotable(name: string): boolean {
  return name !== '' && !name.includes('\0') && !/\p{Surrogate}/u.test(name)
}

/** Returns a text as an SQL expression. A NUL becomes `chr(0)`, or it would end the statement. */
export function quoteText(text: string): string {
  const parts = text.split('\0').map((part) => `'${part.replaceAll("'", "''")}'`)
  return parts.length === 1 ? parts.join() : `(${parts.join(' || chr(0) || ')})`
}

/** Returns a name with ASCII in lower case, since DuckDB ignores that case even within quotes. */
export function foldName(name: string): string {
  return name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())
}
