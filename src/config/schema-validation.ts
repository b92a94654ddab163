import { TOPIC_NAME_STRATEGY } from './keys/produce-checks.ts'
import type { TopicConfig } from './topic-config.ts'

export function validatesSchemas(config: TopicConfig): boolean {
  return config['confluent.key.schema.validation'] || validatesValues(config)
}

/** Values are also validated if only `ottla.schema.validation` is set, which asks for a check. */
function validatesValues(config: TopicConfig): boolean {
  return (
    config['confluent.value.schema.validation'] ??
    (config['ottla.schema.validation'] !== null && !config['confluent.key.schema.validation'])
  )
}

/** Returns what validation reads of keys or values: nothing, schema ids, or also record types. */
export function scanModeOf(config: TopicConfig, part: 'key' | 'value'): 'no' | 'ids' | 'messages' {
  const [isValidated, strategy] =
    part === 'key'
      ? [config['confluent.key.schema.validation'], config['confluent.key.subject.name.strategy']]
      : [validatesValues(config), config['confluent.value.subject.name.strategy']]
  if (!isValidated) return 'no'
  return strategy === TOPIC_NAME_STRATEGY ? 'ids' : 'messages'
}
