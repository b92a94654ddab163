import { type TopicConfig, topicKeyRows } from './keys.ts'
import { applyOverrides, type Overrides } from './overrides.ts'
import { parseValue } from './value.ts'

export type { TopicConfig, TopicKey, TopicValue } from './keys.ts'

export interface Refusal {
  readonly key: string
  readonly reason: string
}

/** Returns why `name` cannot be set to `value` on a topic, or undefined if it can. */
export function validateTopicConfig(name: string, value: string): string | undefined {
  const row = topicKeyRows.get(name)
  if (row === undefined) return 'is not a topic configuration'
  const parsed = parseValue(row, value)
  return 'reason' in parsed ? parsed.reason : undefined
}

/** Checks all overrides with `validateTopicConfig`, and the rules that involve several keys. */
export function validateTopicConfigs(
  overrides: Overrides,
  withoutOverrides: TopicConfig,
): Refusal | undefined {
  for (const [key, value] of overrides) {
    const reason = validateTopicConfig(key, value)
    if (reason !== undefined) return { key, reason }
  }
  const config = applyOverrides(withoutOverrides, overrides, topicKeyRows)
  if (config['min.compaction.lag.ms'] > config['max.compaction.lag.ms']) {
    return { key: 'min.compaction.lag.ms', reason: 'must not be above max.compaction.lag.ms' }
  }
  return undefined
}
