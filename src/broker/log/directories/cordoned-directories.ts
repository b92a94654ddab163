import type { BrokerConfig } from '../../../config/broker-config.ts'

/**
 * Returns what is wrong with `cordoned.log.dirs` on a broker with these log directories, or
 * undefined.
 */
export function cordonedProblem(
  config: BrokerConfig,
  directories: readonly string[],
): string | undefined {
  // Both spellings count: `directories` are absolute, which the configured ones need not be.
  const known = ['*', ...directories, ...config.get('log.dirs')]
  const unknown = config.get('cordoned.log.dirs').filter((each) => !known.includes(each))
  if (unknown.length === 0) return undefined
  return `cordoned.log.dirs names directories that are not in log.dirs: ${unknown.join(', ')}`
}
