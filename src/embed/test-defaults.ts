import { RELEASES } from '../config/like/releases.ts'
import { either, FLAG, listOf, objectOf, oneOf, TEXT } from './checked-options.ts'
import type { StartOptions } from './contract.ts'

export const TEST_OPTIONS = {
  like: oneOf(...RELEASES),
  chaos: either(FLAG, objectOf({ without: listOf('names', TEXT) }), 'true, false or { without }'),
  check: either(FLAG, objectOf({ allow: listOf('names', TEXT) }), 'true, false or { allow }'),
}

/**
 * Defaults for tests. Internal topics have one partition. The broker does not wait for the disk,
 * and waits only briefly for a bucket.
 */
const TEST_DEFAULTS: Readonly<Record<string, string>> = {
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'ottla.flush.policy': 'os',
  'ottla.remote.stop.timeout.ms': '3000',
}

/** A group waits neither for further members nor for disconnected ones, as it does in Kafka. */
const QUICK_GROUPS: Readonly<Record<string, string>> = {
  'group.initial.rebalance.delay.ms': '0',
  'ottla.group.leave.on.disconnect': 'true',
}

/** Returns the defaults for tests, and the keys that `like`, `chaos` and `check` stand for. */
export function testSettings({
  like,
  chaos,
  check,
  properties,
}: Pick<StartOptions, 'like' | 'chaos' | 'check' | 'properties'>): Record<string, string> {
  const settings: Record<string, string> = { ...TEST_DEFAULTS }
  if (like !== undefined) settings['ottla.like'] = like
  else if (!properties?.['ottla.like']) Object.assign(settings, QUICK_GROUPS)
  if (chaos !== undefined) settings['ottla.chaos'] = String(chaos !== false)
  if (check !== undefined) settings['ottla.check'] = String(check !== false)
  if (typeof chaos === 'object') settings['ottla.chaos.without'] = (chaos.without ?? []).join()
  if (typeof check === 'object') settings['ottla.check.allow'] = (check.allow ?? []).join()
  return settings
}
