import { RELEASES } from '../../config/like/releases.ts'
import { OPTION_ROWS } from '../../launch/options.ts'
import type { StartOptions } from '../contract/contract.ts'
import { either, FLAG, listOf, OBJECT, objectOf, oneOf, TEXT } from './checked-options.ts'

const NAMES = listOf('names', TEXT)

export const TEST_OPTIONS = {
  like: oneOf(...RELEASES),
  chaos: either(
    FLAG,
    objectOf({ on: NAMES, only: NAMES, without: NAMES }),
    'true, false or { on, only, without }',
  ),
  check: either(FLAG, objectOf({ allow: NAMES, fail: NAMES }), 'true, false or { allow, fail }'),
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

/** Returns the defaults for tests, and the keys that the options stand for. */
export function testSettings(
  options: Pick<StartOptions, 'like' | 'chaos' | 'check' | 'properties'>,
): Record<string, string> {
  const isLikeKafka = options.like !== undefined || options.properties?.['ottla.like']
  const settings = { ...TEST_DEFAULTS, ...(isLikeKafka ? {} : QUICK_GROUPS) }
  for (const [, { key, path }] of OPTION_ROWS) {
    const value = path?.reduce((parent: unknown, name) => Object(parent)[name], options)
    if (key === undefined || value === undefined) continue
    // An object with details, as in `chaos: { without }`, also switches its option on.
    settings[key] = OBJECT.accepts(value) ? 'true' : String(value)
  }
  return settings
}
