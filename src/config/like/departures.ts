import { RELEASES, type Release } from './releases.ts'

const KAFKA_4 = ['kafka-4.4', 'kafka-4.0'] as const
const KAFKA_3 = ['kafka-3.9', 'kafka-3.6'] as const

/**
 * The departures from Kafka that `ottla.like` drops, with the releases that differ from Ottla in
 * each. test/docs/departures.ts finds their descriptions in the manual.
 */
export const DROPPED = {
  'any client name': RELEASES,
  'share coordinators in any version': RELEASES,
  'fields beside an error': RELEASES,
  'error after append': [...KAFKA_4, 'kafka-3.9'],
  'first batch after an unverified one': RELEASES,
  'whole batches': RELEASES,
  'applied everywhere': RELEASES,
  'metadata waits': RELEASES,
  'timeout of 0': RELEASES,
  'no creation of internal topics': RELEASES,
  'collisions in one request': RELEASES,
  'both SCRAM credentials': RELEASES,
  'unknown member of missing group': RELEASES,
  'coordinator look-up waits': RELEASES,
  'rebalance timeout of 0': RELEASES,
  'patterns before joining': RELEASES,
  'no assignment interval': ['kafka-4.4'],
  'shorter heartbeat interval': RELEASES,
  'previous epoch without report': RELEASES,
  'lowest offset': RELEASES,
  'large commits': RELEASES,
  'commit with previous epoch': RELEASES.slice(1),
  'share state before joining': RELEASES,
  'bare share fetches': RELEASES,
  'streams topics before joining': RELEASES,
  'streams without the protocol': RELEASES,
  'new topology': RELEASES,
  'waits for markers': RELEASES,
  'init retry after failover': RELEASES,
  'fenced producer aborts nothing': RELEASES,
  'late commit is fenced': KAFKA_4,
  'batched AddPartitionsToTxn': RELEASES,
  'repeated ApiVersions': RELEASES,
  'reauthentication at any time': RELEASES,
  'doubled SCRAM nonce': KAFKA_4,
  'long token renewal': RELEASES,
  'presumed leaders': RELEASES,
  'kafkajs follows moves': RELEASES,
  'kafkajs is served to its pause': RELEASES,
  // The suite `like` compares these with real brokers.
  'conversion for any old client': KAFKA_3,
  'any change of brokers': RELEASES,
  'any format version': KAFKA_3,
  'no common timestamp limit': KAFKA_3,
  'minimum of one broker': ['kafka-4.4'],
  'transactional id once': RELEASES,
  'minimum above the replicas': ['kafka-3.6'],
  'negative fetch size': RELEASES,
  'new epoch after an abort': KAFKA_3,
  'abort after a new epoch': KAFKA_4,
  'group without offsets': KAFKA_3,
  'odd share requests': ['kafka-4.4'],
} as const satisfies Record<string, readonly Release[]>

export type Departure = keyof typeof DROPPED

/** The part of a broker's configuration that names the release. It cannot change at run time. */
export interface LikeSetting {
  get(key: 'ottla.like'): string | null
}

/**
 * Reports whether the broker departs from Kafka in this, as it does without `ottla.like`. A module
 * with state reads its record in `rules/` instead, and a request handler asks `departsFor`.
 */
export function departs(config: LikeSetting, name: Departure): boolean {
  const like = config.get('ottla.like')
  if (like === null) return true
  return !DROPPED[name].some((release) => release === like)
}
