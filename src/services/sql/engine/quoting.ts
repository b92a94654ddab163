/** Returns a name for SQL. DuckDB has no empty names and none with NUL: see `isQuotable`. */
export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}

export function isQuotable(name: string): boolean {
  return name !== '' && !name.includes('\0') && !/\p{Surrogate}/u.test(name)
}

/** Returns an expression for a text. A NUL would end the statement. */
export function quoteText(text: string): string {
  const parts = text.split('\0').map((part) => `'${part.replaceAll("'", "''")}'`)
  return parts.length === 1 ? parts.join() : `(${parts.join(' || chr(0) || ')})`
}

/** Equal for names that DuckDB takes for the same, quoted or not: it ignores the case of ASCII. */
export function foldName(name: string): string {
  return name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())
}
