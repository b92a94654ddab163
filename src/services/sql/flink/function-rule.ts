import { commonType, type Type } from './types.ts'
import { makeCall, type Value, type Warn } from './value.ts'

export interface RuleCall {
  /** The name of the function, in capitals. */
  readonly name: string
  readonly parameters: readonly Value[]
  /** The first parameter; NULL if there is none. */
  readonly first: Value
  /** The words between the parameters, such as `FROM` in EXTRACT. */
  readonly separators: readonly string[]
  readonly warn: Warn
}

/** Writes a call for Flink, or returns undefined if Flink has no equal for such parameters. */
export type Rule = (use: RuleCall) => Value | undefined

/** Builds a map of rules from an object whose keys list function names, separated by spaces. */
export function rulesOf(rules: Readonly<Record<string, Rule>>): ReadonlyMap<string, Rule> {
  return new Map(
    Object.entries(rules).flatMap(([names, rule]) => names.split(' ').map((name) => [name, rule])),
  )
}

/** Returns the rule for a function that is the same in Flink, under `flinkName` if given. */
export function same(type: Type | 'first' | 'common', flinkName?: string): Rule {
  return ({ name, parameters, first }) => {
    const common = commonType(parameters.map((each) => each.type))
    const result = type === 'first' ? first.type : type === 'common' ? common : type
    return makeCall(flinkName ?? name, parameters, result)
  }
}

export function withWarning(reason: string, rule: Rule): Rule {
  return (use) => {
    use.warn(reason)
    return rule(use)
  }
}
