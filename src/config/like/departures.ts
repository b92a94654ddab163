import { DROPPED_AND_COMPARED } from './departures-compared.ts'
import { RELEASES, type Release } from './releases.ts'

/** A departure from Kafka that `ottla.like` drops. */
export interface DroppedDeparture {
  /** Some words by which a test finds the item in docs/reference/differences-from-kafka.md. */
  readonly item: string
  /** The releases that differ from Ottla in this. Default: all. */
  readonly releases?: readonly Release[]
}

const KAFKA_4 = ['kafka-4.4', 'kafka-4.0'] as const

/** The departures that `ottla.like` drops, by name. departures-kept.ts has the others. */
export const DROPPED = {
  'any client name': { item: 'ApiVersions accepts any' },
  'share coordinators in any version': { item: 'coordinators of share groups' },
  'fields beside an error': { item: 'Beside an error' },
  'error after append': {
    item: 'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
    releases: [...KAFKA_4, 'kafka-3.9'],
  },
  'first batch after an unverified one': { item: 'was refused because its partition' },
  'whole batches': { item: 'Responses contain whole batches' },
  'applied everywhere': { item: 'A change is acknowledged' },
  'metadata waits': { item: 'Metadata waits' },
  'timeout of 0': { item: 'Requests with a timeout of 0' },
  'no creation of internal topics': { item: 'Clients cannot create internal' },
  'collisions in one request': { item: 'collide within one request' },
  'both SCRAM credentials': { item: 'both SCRAM credentials' },
  'unknown member of missing group': { item: 'a group that does not exist' },
  'coordinator look-up waits': { item: 'FindCoordinator waits' },
  'rebalance timeout of 0': { item: 'A rebalance timeout of 0' },
  'patterns before joining': { item: 'Patterns are resolved' },
  'no assignment interval': { item: 'Target assignments are computed', releases: ['kafka-4.4'] },
  'shorter heartbeat interval': { item: 'shorter heartbeat interval' },
  'previous epoch without report': { item: 'A heartbeat may carry' },
  'lowest offset': { item: 'Offsets below -2' },
  'large commits': { item: 'too large for one batch' },
  'commit with previous epoch': { item: 'A commit may carry', releases: RELEASES.slice(1) },
  'share state before joining': { item: 'The state of a partition' },
  'bare share fetches': { item: 'ShareFetch leaves out' },
  'streams topics before joining': { item: 'before a member gets its tasks' },
  'streams without the protocol': { item: '`group.coordinator.rebalance.protocols`' },
  'new topology': { item: 'accepts any topology' },
  'waits for markers': { item: 'waits up to 500 ms for the markers' },
  'init retry after failover': { item: 'retry of an InitProducerId' },
  'fenced producer aborts nothing': { item: 'A fenced producer' },
  'late commit is fenced': { item: 'after its timeout', releases: KAFKA_4 },
  'batched AddPartitionsToTxn': { item: 'AddPartitionsToTxn v4' },
  'repeated ApiVersions': { item: 'repeat ApiVersions' },
  'reauthentication at any time': { item: 'reauthenticate at any time' },
  'doubled SCRAM nonce': { item: 'repeats its nonce', releases: KAFKA_4 },
  'long token renewal': { item: 'One renewal may extend' },
  'presumed leaders': { item: 'names the probable successors' },
  'kafkajs follows moves': { item: 'Batches follow their partition' },
  'kafkajs is served to its pause': { item: 'serves it until it pauses' },
  ...DROPPED_AND_COMPARED,
} as const satisfies Record<string, DroppedDeparture>

/** The departures that the recorded versions, keys and defaults of a release drop by themselves. */
export const DROPPED_BY_FACTS: readonly DroppedDeparture[] = [
  { item: 'Clients from before Kafka 0.11', releases: KAFKA_4 },
  { item: '`segment.bytes` may be' },
  { item: 'Memory storage has' },
  { item: 'leaves its group at once' },
]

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
  const { releases = RELEASES }: DroppedDeparture = DROPPED[name]
  return !releases.some((release) => release === like)
}
