/** The defaults in Debezium's schemas: a constant itself, and a zero for what a function gives. */
import type { Value } from '../../../data/schema.ts'
import { type ColumnType, UnconvertibleValue } from './column-type.ts'
import { padDecimal, precisionOf } from './numbers.ts'
import type { SqlType } from './table.ts'

const CALL = /^\(?[\w.]+\(.*\)|^(current_(timestamp|time|date)|localtime(stamp)?)$/is
const LITERAL = /'([^']*(?:''[^']*)*)'/
const INTEGER = /^-?\d+$/
const FLOAT = /^(-?[\d.]+(e[+-]?\d+)?|NaN|-?Infinity)$/
const ANY = /^/
const TIMESTAMP = /^(\d{4,}-\d\d-\d\d \d\d:\d\d:\d\d|-?infinity$)/

/** For each type that has defaults: the text of its constants, and what stands for a call. */
const RULES = new Map<string, readonly [RegExp, string?]>([
  ['bool', [ANY, 'f']],
  ['bit', [/^[01]+$/, '0']],
  ['varbit', [/^[01]+$/, '0']],
  ['int2', [INTEGER, '0']],
  ['int4', [INTEGER, '0']],
  ['int8', [INTEGER, '0']],
  ['float4', [FLOAT, '0']],
  ['float8', [FLOAT, '0']],
  ['numeric', [/^-?\d+(\.\d+)?$/, '0']],
  ['text', [ANY, '']],
  ['varchar', [ANY, '']],
  ['bpchar', [ANY, '']],
  ['xml', [ANY, '']],
  ['json', [ANY, '{}']],
  ['jsonb', [ANY, '{}']],
  ['uuid', [/^[\da-f-]{36}$/, '00000000-0000-0000-0000-000000000000']],
  ['date', [/^(\d{4,}-\d\d-\d\d|-?infinity$)/, '1970-01-01']],
  ['time', [/^\d\d:\d\d:\d\d(\.\d+)?$/, '00:00:00']],
  ['timestamp', [TIMESTAMP, '1970-01-01 00:00:00']],
  ['timestamptz', [TIMESTAMP, '1970-01-01 00:00:00+00']],
  ['interval', [/^P(-?\d+[YMD])*(T(-?[\d.]+[HMS])+)?$/, 'PT0S']],
])

/** Whether `defaultOf` gives the value of an expression, and not a zero or one of its operands. */
export function isConstant(expression: string): boolean {
  return !CALL.test(expression) && /^['\dtf]/.test(expression)
}

export function defaultOf(
  column: { readonly type: SqlType; readonly modifier: number },
  expression: string | undefined,
  { schema, read }: ColumnType,
): Value | undefined {
  const { type, modifier } = column
  const rule = type.labels ? ([ANY] as const) : type.isBuiltIn ? RULES.get(type.name) : undefined
  if (expression === undefined || rule === undefined || schema.type === 'struct') return undefined
  if (expression.startsWith('NULL::')) return undefined
  const [pattern, zero] = rule
  const constant = LITERAL.exec(expression)?.[1]?.replaceAll("''", "'") ?? expression
  let text = CALL.test(expression) ? zero : constant
  if (text === undefined || !pattern.test(text)) return undefined
  if (type.labels?.includes(text) === false) return undefined
  if (type.name === 'bool') text = text === 'true' ? 't' : 'f'
  if (type.name === 'numeric') text = padDecimal(text, precisionOf(modifier)?.scale ?? 0)
  try {
    return read(text)
  } catch (error) {
    if (error instanceof UnconvertibleValue) return undefined
    throw error
  }
}
