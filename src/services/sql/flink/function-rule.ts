import { commonType, type Type } from './types.ts'
import { called, type Value, type Warn } from './value.ts'

export interface RuleCall {
  /** In capitals. */
  readonly name: string
  readonly parameters: readonly Value[]
  /** The first parameter; NULL if there is none. */
  readonly first: Value
  /** As in `Call`. */
  readonly separators: readonly string[]
  readonly warn: Warn
}

/** Writes a call for Flink. Undefined if Flink has no equal for such parameters. */
export type Rule = (use: RuleCall) => Value | undefined

/** Rules by the names of their functions, with spaces between them. */
export function rulesOf(rules: Readonly<Record<string, Rule>>): ReadonlyMap<string, Rule> {
  return new Map(
    Object.entries(rules).flatMap(([names, rule]) => names.split(' ').map((name) => [name, rule])),
  )
}

/** For a function that is the same in Flink, under this name if one is given. */
export function same(type: Type | 'first' | 'common', flinkName?: string): Rule {
  return ({ name, parameters, first }) => {
    const common = commonType(parameters.map((each) => each.type))
    const result = type === 'first' ? first.type : type === 'common' ? common : type
    return called(flinkName ?? name, parameters, result)
  }
}

/** Adds a warning to a rule. */
export function withWarning(reason: string, rule: Rule): Rule {
  return (use) => {
    use.warn(reason)
    return rule(use)
  }
}
