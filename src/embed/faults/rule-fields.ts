import { errorText } from '../../base/error-text.ts'
import type { FaultRule } from '../contract/contract.ts'
import {
  COUNT,
  COUNT_OR_DIGITS,
  checkValue,
  classOf,
  either,
  type Kind,
  NUMBER,
  type OptionKinds,
  objectOf,
  oneOf,
  required,
  TEXT,
} from '../options/checked-options.ts'

const within = (is: string, least: number, most = Number.POSITIVE_INFINITY): Kind => ({
  is,
  accepts: (value) => NUMBER.accepts(value) && Number(value) >= least && Number(value) <= most,
})

const ACTION = objectOf({
  error: TEXT,
  delayMs: within('a number from 0 on', 0),
  drop: oneOf('before', 'after'),
  hang: { is: 'true', accepts: (value: unknown) => value === true },
})

export const RULE_FIELDS: OptionKinds<FaultRule> = {
  api: {
    is: 'a name or a list of names',
    accepts: (value) => TEXT.accepts(value) || (Array.isArray(value) && value.length > 0),
  },
  apiVersion: COUNT,
  clientId: either(TEXT, { is: 'a RegExp', accepts: (value) => classOf(value) === 'RegExp' }),
  topic: TEXT,
  partition: COUNT,
  group: TEXT,
  scope: oneOf('request', 'partition'),
  nth: { is: 'a whole number from 1 on', accepts: (value) => COUNT.accepts(value) && value !== 0 },
  times: either(COUNT_OR_DIGITS, within(COUNT.is, 0), COUNT.is),
  probability: within('a number from 0 to 1', 0, 1),
  action: required({
    ...ACTION,
    is: 'one of {"error": NAME}, {"delayMs": N}, {"drop": "before"}, {"drop": "after"}, {"hang": true}',
    accepts: (value) => ACTION.accepts(value) && Object.keys(Object(value)).length === 1,
  }),
}

/**
 * Throws `RangeError` for an invalid rule. Otherwise a misspelt field would match every request,
 * and a wrong value none.
 */
export function requireWellFormed(rule: FaultRule): void {
  try {
    checkValue('rule', rule, required(objectOf(RULE_FIELDS)))
  } catch (error) {
    throw new RangeError(`a fault ${errorText(error)}`)
  }
}
