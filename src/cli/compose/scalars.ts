// Compose takes a YAML scalar without quotes for a number, a boolean or a date if it looks like
// one. The container then gets that value as Go prints it.
const BOOLEAN = /^(true|True|TRUE|false|False|FALSE)$/
const INTEGER = /^([-+]?)(0x[\da-f]{1,64}|0b[01]{1,64}|0o?[0-7]{1,64}|[1-9]\d{0,19})$/i
const FLOAT = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i
const DAY = /^(\d{4})-(\d\d?)-(\d\d?)$/

/** Returns what becomes of a scalar without quotes, such as 10485760 for `10_485_760`. */
export function scalarText(written: string): string {
  if (BOOLEAN.test(written)) return written.toLowerCase()
  const [year = 0, month = 0, day = 0] = DAY.exec(written)?.slice(1).map(Number) ?? []
  if (day >= 1 && day <= daysOf(year, month)) {
    const parts = written.split('-').map((part) => part.padStart(2, '0'))
    return `${parts.join('-')} 00:00:00 +0000 UTC`
  }
  // After a leading dot, an underscore may stand only between digits.
  if (/^[_.]/.test(written) && /(^|\D)_|_(\D|$)/.test(written)) return written
  const bare = written.replaceAll('_', '')
  const [, sign, digits] = INTEGER.exec(bare) ?? []
  if (digits !== undefined) {
    // A leading zero makes a number octal.
    const size = BigInt(digits.replace(/^0(?=\d)/, '0o'))
    if (size < 2n ** 64n) return String(sign === '-' ? -size : size)
  }
  return FLOAT.test(bare) && Number.isFinite(Number(bare)) ? floatText(Number(bare)) : written
}

function daysOf(year: number, month: number): number {
  const isLeap = year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0)
  return [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][month - 1] ?? 0
}

function floatText(number: number): string {
  const [mantissa, power = ''] = number.toExponential().split('e')
  if (Number(power) >= -4 && Number(power) < 6) return Object.is(number, -0) ? '-0' : String(number)
  return `${mantissa}e${power[0]}${power.slice(1).padStart(2, '0')}`
}
