import type { PatternBudget } from '../base/pattern-size.ts'
import { type Condition, clientMetricsKeys, parseCondition } from './keys/client-metrics.ts'
import { clientMetricsKeyRows } from './keys.ts'
import { parseValue, splitList } from './value.ts'

export type { MatchedAttribute } from './keys/client-metrics.ts'

/** A subscription to client metrics: which metrics, how often, from which clients. */
export interface ClientMetricsConfig {
  readonly metrics: readonly string[]
  readonly intervalMs: number
  /**
   * The conditions that a client must all match. Undefined stands for a condition that only newer
   * brokers understand, which matches no client.
   */
  readonly match: readonly (Condition | undefined)[]
}

/**
 * Returns why `name` cannot be set to `value` on a subscription, or undefined if it can. Requires
 * `prepareLinearPatterns`.
 */
export function validateClientMetrics(
  name: string,
  value: string,
  budget: PatternBudget,
): string | undefined {
  const row = clientMetricsKeyRows.get(name)
  if (row === undefined) return 'is not a client metrics configuration'
  for (const condition of name === 'match' ? splitList(value) : []) {
    const refusal = budget.refusalOf(condition.slice(condition.indexOf('=') + 1).trim())
    if (refusal !== undefined) return `is too large: ${refusal}`
  }
  const parsed = parseValue(row, value)
  return 'reason' in parsed ? parsed.reason : undefined
}

/** Parses a subscription's configs. `prepareLinearPatterns` must have been called first. */
export function clientMetricsConfig(overrides: ReadonlyMap<string, string>): ClientMetricsConfig {
  return {
    metrics: splitList(overrides.get('metrics') ?? ''),
    intervalMs: Number(overrides.get('interval.ms') ?? clientMetricsKeys['interval.ms'].default),
    match: splitList(overrides.get('match') ?? '').map(parseCondition),
  }
}
