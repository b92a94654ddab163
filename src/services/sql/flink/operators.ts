import { asText, coerceValues } from './casts.ts'
import { BOOLEAN, commonType, DOUBLE, QUOTIENT, STRING, TIMESTAMP } from './types.ts'
import { cast, makeCall, operand, Precedence, type Value, type Warn } from './value.ts'

const SPELLINGS: Readonly<Record<string, string>> = { '==': '=', '!=': '<>', '//': '/' }
const COMPARISON = /^([<>=]+|IS (NOT )?DISTINCT FROM)$/

/** Writes an operator of `Expression` for Flink. */
export function operation(written: string, operands: readonly Value[], warn: Warn): Value {
  const name = SPELLINGS[written] ?? written
  const [left, right] = operands as readonly [Value, Value?]
  if (name === 'ARRAY') {
    const element = commonType(operands.map(({ type }) => type))
    const sql = `ARRAY[${operands.map((each) => each.sql).join(', ')}]`
    return { sql, type: element && { kind: 'array', element, sql: `${element.sql}[]` } }
  }
  if (name === 'ROW') return makeCall('ROW', operands, undefined)
  if (right === undefined && !name.endsWith('IN')) return unary(name, left)
  if (name === 'AND' || name === 'OR') {
    return infix(name, operands, name === 'OR' ? Precedence.or : Precedence.and, BOOLEAN)
  }
  if (COMPARISON.test(name)) return comparison(name, coerceValues(operands, warn))
  if (/(BETWEEN|IN)$/.test(name)) return range(name, coerceValues(operands, warn))
  if (/(LIKE|SIMILAR TO)$/.test(name)) return pattern(name, operands, warn)
  if (/^[-+*/%]$/.test(name)) return arithmetic(name, left, right!, warn)
  if (name === '**' || name === '^') return makeCall('POWER', operands, DOUBLE)
  if (name === '||') {
    const texts = operands.map((each) => (each.type ? asText(each, warn) : each))
    return {
      sql: texts.map((each) => operand(each)).join(' || '),
      type: STRING,
      level: Precedence.sum,
    }
  }
  if (name === '[]') return element(left, right!, warn)
  if (name === '->>' && right?.literal !== undefined) {
    const path = right.literal.startsWith('$') ? right.sql : right.sql.replace("'", "'$.")
    warn('Flink has no ->>; JSON_VALUE stands for it, which gives NULL for an object or an array')
    return { sql: `JSON_VALUE(${left.sql}, ${path})`, type: STRING }
  }
  warn(`Flink has no operator ${name}`)
  return infix(name, operands, Precedence.comparison, undefined)
}

function unary(name: string, value: Value): Value {
  if (name === 'NOT') return { sql: `NOT ${operand(value)}`, type: BOOLEAN, level: Precedence.not }
  if (name === 'EXISTS') return { sql: `EXISTS ${value.sql}`, type: BOOLEAN, level: Precedence.not }
  if (name.startsWith('IS')) {
    return {
      sql: `${operand(value, Precedence.sum)} ${name}`,
      type: BOOLEAN,
      level: Precedence.not,
    }
  }
  const signed = { sql: `${name}${operand(value)}`, type: value.type, level: Precedence.product }
  return value.literal === undefined ? signed : { literal: name + value.literal, ...signed }
}

function infix(name: string, values: readonly Value[], level: number, type: Value['type']): Value {
  const parts = values.map((value, index) => operand(value, index === 0 ? level : level + 1))
  return { sql: parts.join(` ${name} `), type, level }
}

function comparison(name: string, values: readonly Value[]): Value {
  const sql = values.map((value) => operand(value, Precedence.sum)).join(` ${name} `)
  return {
    sql,
    type: BOOLEAN,
    level: name.startsWith('IS') ? Precedence.not : Precedence.comparison,
  }
}

function range(name: string, values: readonly Value[]): Value {
  const [first, ...others] = values.map((value) => operand(value, Precedence.sum))
  const isQuery = others.length === 1 && /^\(\s*(SELECT|WITH)\b/.test(others.join())
  const list = isQuery ? others.join() : `(${others.join(', ')})`
  const rest = name.endsWith('IN') ? list : others.join(' AND ')
  return { sql: `${first} ${name} ${rest}`, type: BOOLEAN, level: Precedence.comparison }
}

function pattern(name: string, values: readonly Value[], warn: Warn): Value {
  const [text, wanted, mark] = values as readonly [Value, Value, Value?]
  if (name.endsWith('SIMILAR TO')) warn('SIMILAR TO takes % and _ for wildcards only in Flink')
  const sides = [text, wanted].map((side) =>
    name.endsWith('ILIKE') ? makeCall('LOWER', [side], STRING) : side,
  )
  const compared = comparison(name.replace('ILIKE', 'LIKE'), sides)
  return mark === undefined ? compared : { ...compared, sql: `${compared.sql} ESCAPE ${mark.sql}` }
}

function arithmetic(name: string, left: Value, right: Value, warn: Warn): Value {
  const types = [left.type, right.type]
  const level = name === '+' || name === '-' ? Precedence.sum : Precedence.product
  const kinds = types.map((type) => type?.kind)
  if (kinds.includes('timestamp') || kinds.includes('date')) {
    if (!kinds.includes(undefined)) warn('Flink adds only intervals to times; use TIMESTAMPDIFF')
    const times = [left, right].map((each) =>
      each.type?.kind === 'date' ? cast(each, TIMESTAMP) : each,
    )
    const type = kinds.includes(undefined) ? commonType(times.map((each) => each.type)) : undefined
    return infix(name, times, level, type)
  }
  const type = kinds.includes(undefined) && name === '*' ? undefined : commonType(types)
  if (name === '%' && type?.kind === 'float') warn('Flink has no % for FLOAT and DOUBLE')
  return infix(
    name,
    [left, right],
    level,
    name === '/' && type?.kind === 'decimal' ? QUOTIENT : type,
  )
}

function element(from: Value, index: Value, warn: Warn): Value {
  const { type } = from
  if (type?.kind === 'string') warn('Flink has no [] for texts; use SUBSTRING')
  if (type?.kind === 'array' && Number(index.literal) < 1) warn('Flink takes no index below 1')
  const inner =
    type?.kind === 'array' ? type.element : type?.kind === 'map' ? type.value : undefined
  return { sql: `${operand(from)}[${index.sql}]`, type: inner }
}
