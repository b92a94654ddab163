import type { Method } from '../../../../http/router.ts'

const ACLS = 'use kafka-acls'
const REASSIGNMENTS = 'use kafka-reassign-partitions'

/** The routes of Confluent's v3 that are refused, each with advice on what to use instead. */
export const UNSERVED: readonly (readonly [Method, path: string, instead: string])[] = [
  ['GET', '/acls', ACLS],
  ['POST', '/acls', ACLS],
  ['DELETE', '/acls', ACLS],
  ['POST', '/acls:batch', ACLS],
  ['GET', '/brokers/-/configs', 'ask for one broker at a time'],
  ['GET', '/brokers/:broker/partition-replicas', 'ask for the replicas of each partition'],
  ['GET', '/topics/-/configs', 'ask for one topic at a time'],
  // This also matches the paths in which `-` stands for all topics or partitions.
  ['GET', '/topics/:topic/partitions/:partition/reassignment', REASSIGNMENTS],
]
