/** A Connect decimal is an unscaled integer in big-endian two's complement, and a scale. */
import { DataError } from '../errors.ts'

/** Postgres has up to 131,072 digits before the point and 16,383 after it. */
const MAX_DECIMAL_DIGITS = 150_000
/** Limits the zeros that an exponent adds. A double at a column's largest scale adds 1,308. */
const MAX_ADDED_ZEROS = 2_000

const NUMBER = /^([-+]?)(\d*)(?:\.(\d*))?(?:[eE]([-+]?\d+))?$/

export function unscaledOf(bytes: Buffer): bigint {
  if (bytes.length === 0) return 0n
  if (bytes.length <= 6) return BigInt(bytes.readIntBE(0, bytes.length))
  if (bytes.length > MAX_DECIMAL_DIGITS / 2) throw tooLong()
  return BigInt.asIntN(bytes.length * 8, BigInt(`0x${bytes.toString('hex')}`))
}

/** Encodes an integer in as few bytes as Java's `BigInteger` does. */
export function unscaledBytes(unscaled: bigint): Buffer {
  const digits = (unscaled < 0n ? ~unscaled : unscaled).toString(16)
  const needsSignByte = digits.length % 2 === 0 && digits >= '8'
  const length = Math.ceil(digits.length / 2) + Number(needsSignByte)
  const hex = unscaled < 0n ? BigInt.asUintN(length * 8, unscaled).toString(16) : digits
  return Buffer.from(hex.padStart(length * 2, '0'), 'hex')
}

/** Formats a decimal without an exponent, with `scale` digits after the point. */
export function plainDecimal(unscaled: bigint, scale: number): string {
  if (Math.abs(scale) > MAX_DECIMAL_DIGITS) throw tooLong()
  if (scale <= 0) return unscaled === 0n ? '0' : `${unscaled}${'0'.repeat(-scale)}`
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

/** Formats a decimal as Java's `BigDecimal.toString` does. */
export function javaDecimal(unscaled: bigint, scale: number): string {
  const digits = String(unscaled < 0n ? -unscaled : unscaled)
  const exponent = digits.length - 1 - scale
  if (scale >= 0 && exponent >= -6) return plainDecimal(unscaled, scale)
  const fraction = digits.length > 1 ? `.${digits.slice(1)}` : ''
  return `${unscaled < 0n ? '-' : ''}${digits[0]}${fraction}E${exponent > 0 ? '+' : ''}${exponent}`
}

/** Returns undefined if the text is no number, is too large, or needs a larger scale. */
export function unscaledFromText(text: string, scale: number): bigint | undefined {
  const [, sign = '', whole = '', fraction = '', exponent = '0'] = NUMBER.exec(text) ?? []
  const digits = whole + fraction
  const zeros = Number(exponent) - fraction.length + scale
  if (digits === '' || digits.length + Math.abs(zeros) > MAX_DECIMAL_DIGITS) return undefined
  if (zeros > MAX_ADDED_ZEROS) return undefined
  if (zeros >= 0) return BigInt(sign + digits) * 10n ** BigInt(zeros)
  return /[^0]/.test(digits.slice(zeros)) ? undefined : BigInt(`${sign}0${digits.slice(0, zeros)}`)
}

function tooLong(): DataError {
  return new DataError(`a decimal has more than ${MAX_DECIMAL_DIGITS} digits`)
}
