/** The text of the numbers that Connect and Debezium have for times. */
import { INFINITE_DAYS, INFINITE_UNITS } from '../../../data/infinities.ts'
import { type Digits, dateText, timestampText, timeText } from '../../../data/times.ts'
import { DataError } from '../../../errors.ts'

const MICROS_OF_DAY = 86_400_000_000n

export function textOfDays(days: number | bigint): string {
  if (Math.abs(Number(days)) > 2 ** 31) throw new DataError(`day ${days} is out of range`)
  return infinity(INFINITE_DAYS.get(Number(days))) ?? dateText(Number(days))
}

export function textOfTimestamp(units: number | bigint, digits: Digits): string {
  return infinity(INFINITE_UNITS.get(units)) ?? timestampText(units, digits)
}

export function textOfTime(units: number | bigint, digits: Digits): string {
  if (units >= 0 && units <= 86_400 * 10 ** digits) return timeText(Number(units), digits)
  throw new DataError(`${units} is not a time of day`)
}

export function textOfDuration(micros: number | bigint): string {
  const infinite = infinity(INFINITE_UNITS.get(micros))
  if (infinite !== undefined) return infinite
  const sign = micros < 0 ? '-' : ''
  const size = micros < 0 ? -BigInt(micros) : BigInt(micros)
  const time = timeText(Number(size % MICROS_OF_DAY), 6)
  return `${sign}${size / MICROS_OF_DAY} days ${sign}${time}`
}

function infinity(sign: 1 | -1 | undefined): string | undefined {
  return sign && (sign > 0 ? 'infinity' : '-infinity')
}
