import type { Method } from '../../../../http/router.ts'

const ACLS = 'use kafka-acls'
const REASSIGNMENTS = 'use kafka-reassign-partitions'

/** The paths of Confluent's v3, below that of the cluster, that are refused; and what to do. */
export const UNSERVED: readonly (readonly [Method, path: string, instead: string])[] = [
  ['GET', '/acls', ACLS],
  ['POST', '/acls', ACLS],
  ['DELETE', '/acls', ACLS],
  ['POST', '/acls:batch', ACLS],
  ['GET', '/brokers/-/configs', 'ask for one broker at a time'],
  ['GET', '/brokers/:broker/partition-replicas', 'ask for the replicas of each partition'],
  ['GET', '/topics/-/configs', 'ask for one topic at a time'],
  // The dashes that stand for all topics and partitions match too.
  ['GET', '/topics/:topic/partitions/:partition/reassignment', REASSIGNMENTS],
]
