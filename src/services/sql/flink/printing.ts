import { RESERVED_WORDS } from './reserved-words.ts'

export function flinkName(name: string): string {
  const isPlain = /^[A-Za-z_]\w*$/.test(name) && !RESERVED_WORDS.has(name.toLowerCase())
  return isPlain ? name : `\`${name.replaceAll('`', '``')}\``
}

export function flinkText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}

/** Indents each line but the first by two columns, except inside quotes. */
export function indentSql(sql: string): string {
  return sql.replace(/'[^']*'|`[^`]*`|\n/g, (found) => (found === '\n' ? '\n  ' : found))
}

/** Puts each item on a line of its own. */
export function block(items: readonly string[]): string {
  return `(\n  ${indentSql(items.join(',\n'))}\n)`
}

/** Puts the items after the keyword if they fit, else below it. */
export function clause(keyword: string, items: readonly string[]): string {
  const line = `${keyword} ${items.join(', ')}`
  const fits = items.length === 1 || (line.length <= 96 && !line.includes('\n'))
  return fits ? line : `${keyword}\n  ${indentSql(items.join(',\n'))}`
}

const UNITS: readonly (readonly [name: string, ms: number])[] = [
  ['DAY', 86_400_000],
  ['HOUR', 3_600_000],
  ['MINUTE', 60_000],
  ['SECOND', 1_000],
]

/** Writes an interval. Flink allows two digits in each field but days. Its WEEK is not 7 days. */
export function flinkInterval(ms: number): string {
  const [sign, size] = [ms < 0 ? '-' : '', Math.abs(ms)]
  const unit = UNITS.find(([, each]) => size % each === 0 && size / each < 100)
  if (size === 0) return "INTERVAL '0' SECOND"
  if (unit !== undefined) return `INTERVAL '${sign}${size / unit[1]}' ${unit[0]}`
  if (size < 100_000) return `INTERVAL '${sign}${size / 1_000}' SECOND`
  const days = String(Math.floor(size / 86_400_000))
  const day = days.length > 2 ? `DAY(${days.length})` : 'DAY'
  if (size % 86_400_000 === 0) return `INTERVAL '${sign}${days}' ${day}`
  const [hours, minutes] = [Math.floor(size / 3_600_000) % 24, Math.floor(size / 60_000) % 60]
  return `INTERVAL '${sign}${days} ${hours}:${minutes}:${(size % 60_000) / 1_000}' ${day} TO SECOND`
}

/** Returns `wanted`, with as many underscores after it as make it differ from all `taken`. */
export function freeName(wanted: string, taken: readonly { readonly name: string }[]): string {
  const isTaken = taken.some(({ name }) => name.toLowerCase() === wanted.toLowerCase())
  return isTaken ? freeName(`${wanted}_`, taken) : wanted
}
