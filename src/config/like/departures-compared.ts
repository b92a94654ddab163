const KAFKA_3 = ['kafka-3.9', 'kafka-3.6'] as const

/** The part of `DROPPED` (departures.ts) that the suite `like` compares with real brokers. */
export const DROPPED_AND_COMPARED = {
  'conversion for any old client': { item: 'Old consumers are also', releases: KAFKA_3 },
  'any change of brokers': { item: 'Numbers of threads' },
  'any format version': { item: '`message.format.version` may', releases: KAFKA_3 },
  'no common timestamp limit': { item: 'difference.max.ms` has no effect', releases: KAFKA_3 },
  'minimum of one broker': { item: 'can be set for one broker', releases: ['kafka-4.4'] },
  'transactional id once': { item: 'needs its transactional id' },
  'minimum above the replicas': { item: 'counts at most as', releases: ['kafka-3.6'] },
  'negative fetch size': { item: 'A negative size limit' },
  'new epoch after an abort': { item: 'whose transaction the coordinator', releases: KAFKA_3 },
  'abort after a new epoch': {
    item: 'may still end that transaction',
    releases: ['kafka-4.4', 'kafka-4.0'],
  },
  'group without offsets': { item: 'outlives its last offset', releases: KAFKA_3 },
  'odd share requests': { item: 'may have ids of any', releases: ['kafka-4.4'] },
} as const
