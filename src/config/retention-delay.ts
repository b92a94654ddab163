import type { BrokerConfig } from './broker-config.ts'

/**
 * Returns how long after a start nothing may expire. That is the delay which the user has set, as
 * for an old backup. The default one gives way to a short interval or a full disk.
 */
export function retentionDelayMs(config: BrokerConfig): number {
  return config.isSet('log.initial.task.delay.ms') ? config.get('log.initial.task.delay.ms') : 0
}
