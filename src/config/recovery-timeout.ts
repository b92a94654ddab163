import type { BrokerConfig } from './broker-config.ts'

/** The wait after a clean stop, which is enough for nodes that are started together. */
const AFTER_CLEAN_STOP_MS = 1_000

/** Returns how long a node that has restarted waits for others, to compare its logs with theirs. */
export function recoveryTimeoutMs(config: BrokerConfig, wasClean = false): number {
  const timeoutMs = config.get('ottla.unclean.recovery.timeout.ms')
  return wasClean ? Math.min(timeoutMs, AFTER_CLEAN_STOP_MS) : timeoutMs
}
