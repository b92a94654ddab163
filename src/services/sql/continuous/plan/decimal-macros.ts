// Exact arithmetic on decimals, which rounds halves away from zero. The operands are taken as
// integers without their points. Where 128 bits do not hold a step, it is done on texts of digits.
import { type Decimal, fullType, MAX_PRECISION, type Operation } from './decimal-types.ts'

export interface Macro {
  /** The name, which a stored layout may have. */
  readonly name: string
  /** The parameters and the body. */
  readonly definition: string
}

/** A HUGEINT holds twice the sum of two numbers with this many digits. */
const SAFE_DIGITS = 37
/** The product of two numbers with this many digits fits in a HUGEINT. */
const HALF_DIGITS = 19
/** A BIGINT holds twice a number with this many digits. */
const BIGINT_DIGITS = 18
const WHOLE = `DECIMAL(${MAX_PRECISION}, 0)`

/** DuckDB's own cast of a wide decimal can miss the nearest DOUBLE. */
export const TO_DOUBLE: Macro = {
  name: 'flink_nearest_double',
  definition: '(x) AS x::VARCHAR::DOUBLE',
}

/** DuckDB writes no zero before the point if a type has no room for a digit there. */
export const TO_TEXT: Macro = {
  name: 'flink_decimal_text',
  definition: String.raw`(x) AS regexp_replace(x::VARCHAR, '^(-?)[.]', '\10.')`,
}

export function decimalSql({ precision, scale }: Decimal): string {
  return `DECIMAL(${precision}, ${scale})`
}

export function castMacro(type: Decimal): Macro {
  return { name: `flink_decimal_${suffixOf(type)}`, definition: `(x) AS x::${decimalSql(type)}` }
}

/** As in Flink, a result that is too large for 38 digits is NULL. */
export function operationMacro(
  operation: Operation,
  left: Decimal,
  right: Decimal,
  result: Decimal,
): Macro {
  const name = `flink_${operation}_${suffixOf(left)}_by_${suffixOf(right)}`
  const sign = { add: '+', subtract: '-', multiply: '*', divide: '', mod: '' }[operation]
  let value: string
  if (sign && fullType(operation, left, right).precision <= MAX_PRECISION) {
    const widened = ({ scale }: Decimal) => decimalSql({ precision: result.precision, scale })
    value = `x::${widened(left)} ${sign} y::${widened(right)}`
  } else {
    const digits = `(${unscaledResult(operation, left, right, result.scale)})::${WHOLE}`
    const unit = result.scale === 0 ? '1' : `.${zeros(result.scale - 1)}1`
    const up = result.scale - left.scale + right.scale
    const isSmall =
      operation === 'divide' && Math.max(left.precision, right.precision, up + 1) <= BIGINT_DIGITS
    const operands = (type: string) => `${unscaled('x', left, type)}, ${unscaled('y', right, type)}`
    value = isSmall
      ? `invoke(lambda i, j: ${smallQuotient(up, digits)}, ${operands('BIGINT')}) * ${unit}`
      : `invoke(lambda a, b: ${digits}, ${operands('HUGEINT')}) * ${unit}`
  }
  return { name, definition: `(x, y) AS (${value})::${decimalSql(result)}` }
}

function suffixOf({ precision, scale }: Decimal): string {
  return `${precision}_${scale}`
}

function zeros(count: number): string {
  return '0'.repeat(count)
}

function power(exponent: number): string {
  return `1${zeros(exponent)}::HUGEINT`
}

function unscaled(value: string, type: Decimal, integer: string): string {
  if (type.scale === 0) return `${value}::${integer}`
  const decimal = `${value}::${decimalSql(type)}`
  if (type.precision + type.scale < BIGINT_DIGITS)
    return `(${decimal} * 1${zeros(type.scale)})::${integer}`
  return `replace(${decimal}::VARCHAR, '.', '')::${integer}`
}

/** Divides the BIGINTs `i` and `j` in 64 bits if the dividend fits, which is several times faster. */
function smallQuotient(up: number, otherwise: string): string {
  return `if(abs(i) < 1${zeros(BIGINT_DIGITS - up)}, ${quotient(`i * 1${zeros(up)}`, 'j')}::${WHOLE},
    invoke(lambda a, b: ${otherwise}, i::HUGEINT, j::HUGEINT))`
}

/** Returns SQL for the digits of a result with this scale, from those of the operands `a` and `b`. */
function unscaledResult(
  operation: Operation,
  left: Decimal,
  right: Decimal,
  scale: number,
): string {
  if (operation === 'multiply') {
    const cut = left.scale + right.scale - scale
    const wide = rounded(wideProduct(), cut, 'sign(a) * sign(b)')
    if (cut > SAFE_DIGITS) return wide
    const isWide = `abs(a::DOUBLE * b::DOUBLE) > 1e${SAFE_DIGITS}`
    return `if(${isWide}, ${wide}, ${quotient('a * b', power(cut))})`
  }
  const common = Math.max(left.scale, right.scale)
  const [up, upRight] =
    operation === 'divide'
      ? [scale - left.scale + right.scale, 0]
      : [common - left.scale, common - right.scale]
  const [a, b] = [`a * ${power(up)}`, `b * ${power(upRight)}`]
  let narrow: string
  let wide: string
  if (operation === 'divide') {
    narrow = quotient(a, 'b')
    wide = wideQuotient(up)
  } else if (operation === 'mod') {
    narrow = `${a} % (${b})`
    wide =
      up > 0
        ? `sign(a) * ${longDivision(up)}.rest`
        : `coalesce(a % TRY_CAST(b || '${zeros(upRight)}' AS HUGEINT), a + 0 * b)`
  } else {
    const sign = operation === 'add' ? '+' : '-'
    narrow = quotient(`${a} ${sign} ${b}`, power(common - scale))
    const sum = `(${shifted('a', up)} ${sign} ${shifted('b', upRight)})::VARCHAR`
    const value = rounded("ltrim(total, '-')::BIGNUM", common - scale, "if(total[1] = '-', -1, 1)")
    wide = `invoke(lambda total: ${value}, ${sum})`
  }
  if (Math.max(up, upRight) > SAFE_DIGITS) return wide
  if (Math.max(left.precision + up, right.precision + upRight) <= SAFE_DIGITS) return narrow
  const isWide = `abs(a) >= ${power(SAFE_DIGITS - up)} OR abs(b) >= ${power(SAFE_DIGITS - upRight)}`
  return `if(${isWide}, ${wide}, ${narrow})`
}

/** The quotient of integers. It counts halves, of which an odd one rounds away from zero. */
function quotient(dividend: string, divisor: string): string {
  return `invoke(lambda halves: halves - halves // 2, 2 * (${dividend}) // ${divisor})`
}

function shifted(integer: string, digits: number): string {
  return `((${integer}) || '${zeros(digits)}')::BIGNUM`
}

/** Rounds the last digits off a BIGNUM that is not negative, and gives it a sign. */
function rounded(value: string, digits: number, sign: string): string {
  const text = `(${value} + '${digits > 0 ? `5${zeros(digits - 1)}` : 0}'::BIGNUM)::VARCHAR`
  const kept = `'0' || ${digits > 0 ? `left(${text}, -${digits})` : text}`
  return `${sign} * TRY_CAST(${kept} AS DECIMAL(${MAX_PRECISION}, 0))::HUGEINT`
}

/** The product without its sign. BIGNUM can only add, so the halves are multiplied. */
function wideProduct(): string {
  const halves = (value: string) =>
    ['%', '//'].map((op) => `(abs(${value}) ${op} ${power(HALF_DIGITS)})`)
  const parts = halves('a').flatMap((left, i) =>
    halves('b').map((right, j) => shifted(`${left} * ${right}`, (i + j) * HALF_DIGITS)),
  )
  return parts.join(' + ')
}

/** Flink rounds a quotient twice: to 38 significant digits, and then to its scale. */
function wideQuotient(digits: number): string {
  const more = MAX_PRECISION + 1
  const beyond = `length(whole) - ${more}`
  const half = `if(${beyond} BETWEEN 0 AND ${more - 2}, '5' || repeat('0', ${beyond}), '0')`
  const value = rounded(`('0' || whole)::BIGNUM + ${half}::BIGNUM`, more, 'sign(a) * sign(b)')
  return `invoke(lambda whole: ${value}, ltrim(${longDivision(digits + more)}.digits, '0'))`
}

/**
 * Divides digit by digit, without signs, until the quotient has `count` more digits. Ten times the
 * rest could overflow, so a low guess of the next digit is taken off first.
 */
function longDivision(count: number): string {
  const guess = '(step.rest // (abs(b) // 10 + 1))'
  const left = `(10 * (step.rest - ${guess} * (abs(b) // 10)) - ${guess} * (abs(b) % 10))`
  const next = `{'digits': step.digits || (${guess} + ${left} // abs(b)), 'rest': ${left} % abs(b)}`
  const first = "{'digits': (abs(a) // abs(b))::VARCHAR, 'rest': abs(a) % abs(b)}"
  return `(list_reduce(list_resize([${first}], ${count + 1}), lambda step, unused: ${next}))`
}
