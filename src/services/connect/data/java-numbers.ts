/** Formats floats as Java does (`1.0`, `1.0E7`, `9.9E-4`), and compares their digits. */

export function javaDouble(number: number): string {
  const size = Math.abs(number)
  if (size >= 1e-3 && size < 1e7) return Number.isInteger(number) ? `${number}.0` : `${number}`
  if (number === 0) return Object.is(number, -0) ? '-0.0' : '0.0'
  if (!Number.isFinite(number)) return String(number)
  // Java prints at least two digits, which changes the text only for the tiniest doubles.
  const text = number.toExponential(size < 1e-322 ? 1 : undefined)
  const [digits = '', exponent] = text.split('e')
  return `${digits.includes('.') ? digits : `${digits}.0`}E${Number(exponent)}`
}

export function javaFloat(number: number): string {
  return javaDouble(shortestFloat(number))
}

/** Returns the shortest number that is the same float32, such as 0.1 for 0.10000000149. */
export function shortestFloat(number: number): number {
  const float = Math.fround(number)
  if (float === 0 || !Number.isFinite(float)) return float
  // A float32 keeps six digits unless it is next to zero, so fewer need not be tried.
  for (let digits = Math.abs(float) < 1.2e-38 ? 2 : 6; digits < 9; digits++) {
    const short = Number(float.toPrecision(digits))
    if (Math.fround(short) === float) return short
  }
  return Number(float.toPrecision(9))
}

/** True if two texts of nearly the same number have the same digits, such as `1.50` and `15e-1`. */
export function hasSameDigits(one: string, other: string): boolean {
  return one === other || significantDigits(one) === significantDigits(other)
}

/** True if `text` is one of the ways to print the float that was parsed from it. */
export function isTextOfFloat(text: string, float: number, is32Bits = false): boolean {
  if (hasSameDigits(text, String(float))) return true
  if (is32Bits && hasSameDigits(text, String(shortestFloat(float)))) return true
  const { length } = significantDigits(text)
  return length <= 100 && hasSameDigits(text, float.toPrecision(length))
}

function significantDigits(text: string): string {
  const digits = (text.split(/e/i, 1)[0] ?? '').replace(/\D/g, '')
  return digits.replace(/^0+/, '').replace(/(?<!0)0+$/, '')
}
