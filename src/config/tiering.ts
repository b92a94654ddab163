/** Rules for the keys of tiered storage (KIP-405, KIP-950, KIP-1241). */
import type { CheckedConfig } from './consistency.ts'
import type { TopicConfig } from './keys.ts'
import type { Refusal } from './topic-config.ts'

/** The value of a local retention that means "the same as the total retention". */
const AS_TOTAL = -2
const UNITS = ['ms', 'bytes'] as const

export function isTiering(config: CheckedConfig): boolean {
  return whyNotTiering(config) === undefined
}

/** Returns why tiered storage is off, if it is. A URL enables it, unless Kafka's key is false. */
function whyNotTiering(config: CheckedConfig): string | undefined {
  const key = 'remote.log.storage.system.enable'
  if (config.get('ottla.remote.storage.url') === null) return 'ottla.remote.storage.url is not set'
  return config.isSet(key) && !config.get(key) ? `${key} is false` : undefined
}

/** Returns how much of a tiered topic stays on the disk; negative for no limit. */
export function localRetention(config: TopicConfig): Record<(typeof UNITS)[number], number> {
  const [ms, bytes] = [config['local.retention.ms'], config['local.retention.bytes']]
  return {
    ms: ms === AS_TOTAL ? config['retention.ms'] : ms,
    bytes: bytes === AS_TOTAL ? config['retention.bytes'] : bytes,
  }
}

/** Checks the new config of a topic. `before` is undefined if the topic is new. */
export function validateTiering(
  broker: CheckedConfig,
  config: TopicConfig,
  before?: TopicConfig,
): Refusal | undefined {
  const key = 'remote.storage.enable'
  if (!config[key]) {
    if (!before?.[key] || config['remote.log.delete.on.disable']) return undefined
    const reason =
      'can only be switched off with remote.log.delete.on.disable=true, which deletes the records in the bucket. To keep them and upload no more, set remote.log.copy.disable=true'
    return { key, reason }
  }
  // A topic that is tiered already can still be changed on a broker that has lost its URL.
  const why = before?.[key] ? undefined : whyNotTiering(broker)
  if (why !== undefined) {
    const where = broker.get('process.roles').includes('broker') ? '' : ' on the controller'
    return { key, reason: `must be false: ${why}${where}` }
  }
  if (config['cleanup.policy'].includes('compact')) {
    return { key: 'cleanup.policy', reason: 'must not contain compact if the topic is tiered' }
  }
  return UNITS.map((unit) => validateLimits(config, unit)).find((found) => found !== undefined)
}

function validateLimits(config: TopicConfig, unit: (typeof UNITS)[number]): Refusal | undefined {
  const key = `local.retention.${unit}`
  const total = config[`retention.${unit}`]
  const local = localRetention(config)[unit]
  if (total >= 0 && (local < 0 || local > total)) {
    return { key, reason: `must be -2, or between 0 and retention.${unit}, which is ${total}` }
  }
  if (config['remote.log.copy.disable'] && local !== total) {
    return { key, reason: `must be -2 or equal retention.${unit} with remote.log.copy.disable` }
  }
  if (local >= 0 && config[`remote.copy.lag.${unit}`] > local) {
    const reason = `must not be above the local retention, which is ${local}`
    return { key: `remote.copy.lag.${unit}`, reason }
  }
  return undefined
}
