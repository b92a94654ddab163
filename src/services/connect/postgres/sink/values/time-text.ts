/** The text of the numbers that Connect and Debezium have for times. */
import { type Digits, dateText, timestampText, timeText } from '../../../data/times.ts'
import { DataError } from '../../../errors.ts'

/** As Debezium sends them: the ends of 64 bits, or the constants of the JDBC driver. */
const INFINITE = new Map([
  [2n ** 63n - 1n, 'infinity'],
  [-(2n ** 63n), '-infinity'],
  [9_223_372_036_825_200_000n, 'infinity'],
  [-9_223_372_036_832_400_000n, '-infinity'],
])
const INFINITE_DATES = new Map([
  [2_146_033_979, 'infinity'],
  [-2_147_472_691, '-infinity'],
])
const MICROS_OF_DAY = 86_400_000_000n

export function textOfDays(days: number | bigint): string {
  if (Math.abs(Number(days)) > 2 ** 31) throw new DataError(`day ${days} is out of range`)
  return INFINITE_DATES.get(Number(days)) ?? dateText(Number(days))
}

export function textOfTimestamp(units: number | bigint, digits: Digits): string {
  const infinite = typeof units === 'bigint' ? INFINITE.get(units) : undefined
  return infinite ?? timestampText(units, digits)
}

export function textOfTime(units: number | bigint, digits: Digits): string {
  if (units >= 0 && units <= 86_400 * 10 ** digits) return timeText(Number(units), digits)
  throw new DataError(`${units} is not a time of day`)
}

export function textOfDuration(micros: number | bigint): string {
  const infinite = typeof micros === 'bigint' ? INFINITE.get(micros) : undefined
  if (infinite !== undefined) return infinite
  const sign = micros < 0 ? '-' : ''
  const size = micros < 0 ? -BigInt(micros) : BigInt(micros)
  const time = timeText(Number(size % MICROS_OF_DAY), 6)
  return `${sign}${size / MICROS_OF_DAY} days ${sign}${time}`
}
