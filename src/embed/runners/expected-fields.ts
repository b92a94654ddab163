import { DID_YOU_MEAN } from '../../base/nearest.ts'
import {
  ANYTHING,
  COUNT,
  checkValue,
  classOf,
  either,
  type Kind,
  OBJECT,
  type OptionKinds,
  objectOf,
} from '../options/checked-options.ts'
import { isMatcher } from './differences.ts'
import type { ExpectedRecord } from './expected-record.ts'

const NAME = 'toReceiveRecord: the expected record'
const MATCHER: Kind = { is: 'a matcher such as expect.any', accepts: isMatcher }
const HEADER: Kind = {
  is: 'a string, bytes, null, a regular expression or a matcher',
  accepts: (value) =>
    typeof value === 'string' ||
    value === null ||
    ArrayBuffer.isView(value) ||
    classOf(value) === 'RegExp' ||
    isMatcher(value),
}

const FIELDS: OptionKinds<ExpectedRecord> = {
  key: ANYTHING,
  value: ANYTHING,
  valueContaining: ANYTHING,
  headers: { ...OBJECT, is: 'an object, such as { source: "shop" }' },
  partition: either(COUNT, MATCHER),
}

/**
 * Throws a `TypeError` for an expectation that by mistake matches every record, or that can match
 * none, so that `not` would always pass.
 */
export function requireComparable(expected: ExpectedRecord): void {
  try {
    if (isMatcher(expected)) throw new TypeError(`${NAME} is a matcher`)
    checkValue(NAME, expected, objectOf(FIELDS))
  } catch (error) {
    if (error instanceof TypeError && !error.message.includes(DID_YOU_MEAN)) {
      error.message += '; the data of a record belongs in { value } or { valueContaining }'
    }
    throw error
  }
  const given = Object.values(expected)
  if (given.length > 0 && given.every((each) => each === undefined)) {
    throw new TypeError(`${NAME} has only undefined in ${Object.keys(expected).join(' and ')}`)
  }
  const { key, value, valueContaining, headers = {} } = expected
  if (!isMatcher(headers)) checkValue(`${NAME}.headers`, headers, { ...OBJECT, items: HEADER })
  const pieces = classOf(valueContaining) === 'RegExp' ? {} : { valueContaining }
  for (const [name, data] of Object.entries({ key, value, ...pieces })) {
    if (!ArrayBuffer.isView(data)) requireJson(name, data, new Set())
  }
}

function requireJson(path: string, data: unknown, seen: Set<unknown>): void {
  const name = classOf(data)
  if (isMatcher(data) || seen.has(data)) return
  if (name === 'Object' || name === 'Array') {
    seen.add(data)
    for (const [field, each] of Object.entries(Object(data))) {
      requireJson(`${path}.${field}`, each, seen)
    }
  } else if (!['String', 'Number', 'Boolean', 'Null', 'Undefined'].includes(name)) {
    const advice = ADVICE[name] ?? 'give it as JSON has it'
    throw new TypeError(`${NAME} has a ${name} in ${path}, which no record can equal; ${advice}`)
  }
}

const ADVICE: Readonly<Record<string, string>> = {
  RegExp: 'use expect.stringMatching',
  Function: 'use expect.any, or waitForRecords with { where }',
  Promise: 'await it first',
}
