import { loadDuckDb } from './duckdb.ts'

const MICROS_PER_SECOND = 1_000_000
const MICROS_PER_DAY = 86_400 * MICROS_PER_SECOND
const FRACTION_DIGITS = 6
const TWO_DIGITS = Array.from({ length: 60 }, (_, number) => String(number).padStart(2, '0'))

/** The day that was written last, and its text. The rows of a result often share their day. */
let lastDay = { days: 0, text: '1970-01-01T' }

/**
 * Writes a timestamp as ISO 8601. The years 1685 to 2254, whose microseconds fit a number, are
 * computed here, since the library takes several times as long with its bigints.
 */
export function isoOfMicros(exact: bigint, zone: '' | 'Z'): string {
  const micros = Number(exact)
  if (!Number.isSafeInteger(micros)) {
    return isoText(String(new (loadDuckDb().DuckDBTimestampValue)(exact)), zone)
  }
  const rest = micros % MICROS_PER_DAY
  const days = (micros - rest) / MICROS_PER_DAY - (rest < 0 ? 1 : 0)
  if (days !== lastDay.days) {
    lastDay = { days, text: `${new (loadDuckDb().DuckDBDateValue)(days)}T` }
  }
  const inDay = rest < 0 ? rest + MICROS_PER_DAY : rest
  const seconds = Math.floor(inDay / MICROS_PER_SECOND)
  const hour = TWO_DIGITS[Math.floor(seconds / 3_600)]
  const minute = TWO_DIGITS[Math.floor(seconds / 60) % 60]
  const fraction = fractionText(inDay - seconds * MICROS_PER_SECOND)
  return `${lastDay.text}${hour}:${minute}:${TWO_DIGITS[seconds % 60]}${fraction}${zone}`
}

/** Converts the library's text of a timestamp. Infinity and years before Christ stay as they are. */
export function isoText(text: string, zone: string): string {
  return text.replace(/^(\d+-\d\d-\d\d) (\d\S+)$/, `$1T$2${zone}`)
}

/** Returns the fraction of a second, without zeros at its end. */
function fractionText(micros: number): string {
  if (micros === 0) return ''
  let number = micros | 0
  let digits = FRACTION_DIGITS
  for (; number % 10 === 0; digits--) number /= 10
  return `.${String(number).padStart(digits, '0')}`
}
