import type { ReleaseFacts } from '../../src/config/like/facts.ts'
import type { Area } from '../runner/check.ts'
import * as admin from './admin-steps.ts'
import type { Answer } from './answers.ts'
import * as groups from './group-steps.ts'
import { OF_SHARE_GROUPS, RARE } from './rare-steps.ts'
import * as records from './record-steps.ts'
import { Session } from './session.ts'

type Step = records.Step
const times = (count: number, ...steps: Step[]): Step[] => Array(count).fill(steps).flat()
const STEPS_OF_A_SEQUENCE = 25

const reading = [records.fetch, records.listOffsets]
const offsets = [groups.commit, groups.commit, groups.fetchOffsets, groups.describeGroup]
const removals = [groups.deleteOffsets, groups.deleteGroup]
const aroundTransactions = [
  records.initProducer(true),
  records.describeTransaction,
  records.describeProducers,
  groups.fetchOffsets,
  ...reading,
]

export interface Theme {
  readonly name: string
  readonly area: Area
  /** The steps that each sequence begins with, and those from which the others are drawn. */
  readonly first: readonly Step[]
  readonly drawn: readonly Step[]
}

export const THEMES: readonly Theme[] = [
  {
    name: 'records',
    area: 'produce',
    first: [records.producePlain],
    drawn: [
      ...times(3, records.produceOdd, records.produceOdd, ...reading),
      records.producePlain,
      records.endOfEpoch,
      records.deleteRecords,
    ],
  },
  {
    name: 'idempotence',
    area: 'idempotence',
    first: [records.initProducer(false)],
    drawn: [
      ...times(8, records.produceInSequence(false)),
      records.initProducer(false),
      records.describeProducers,
      records.deleteRecords,
    ],
  },
  // A client keeps to one version of transactions, which the versions of its requests tell.
  {
    name: 'transactions-1',
    area: 'transactions',
    first: [records.initProducer(true), records.addPartitions],
    drawn: [
      ...times(3, records.produceInSequence(true, 11), records.addPartitions),
      ...times(
        2,
        records.addOffsets,
        records.commitInTransaction(0, 4),
        records.endTransaction(0, 4),
      ),
      ...aroundTransactions,
    ],
  },
  {
    name: 'unverified-batches',
    area: 'transactions',
    first: [records.initProducer(true), ...times(3, records.produceInSequence(true, 11))],
    drawn: [...times(4, records.produceInSequence(true, 11)), records.addPartitions],
  },
  {
    name: 'transactions-2',
    area: 'transactions',
    first: [records.initProducer(true)],
    drawn: [
      ...times(5, records.produceInSequence(true, Infinity, 12)),
      ...times(2, records.commitInTransaction(5, Infinity), records.endTransaction(5, Infinity)),
      ...aroundTransactions,
    ],
  },
  {
    name: 'classic-groups',
    area: 'groups',
    first: [],
    drawn: [
      ...times(2, groups.join, groups.sync, groups.heartbeat),
      groups.leave,
      groups.findCoordinator,
      ...offsets,
      ...removals,
    ],
  },
  {
    name: 'consumer-groups',
    area: 'consumer groups',
    first: [],
    drawn: [...times(5, groups.consumerHeartbeat), groups.heartbeat, ...offsets, ...removals],
  },
  {
    name: 'topics',
    area: 'admin',
    first: [],
    drawn: [
      ...times(6, admin.createTopic),
      ...times(2, admin.createPartitions, admin.metadata, admin.reassign),
      ...[admin.deleteTopic, admin.describePartitions, admin.electLeaders, records.producePlain],
    ],
  },
  {
    name: 'configs',
    area: 'admin',
    first: [],
    drawn: [
      ...times(12, admin.alterConfigs),
      ...times(2, admin.alterQuotas),
      admin.describeConfigs,
      admin.alterUsers,
      admin.updateFeatures,
    ],
  },
  {
    name: 'static-groups',
    area: 'groups',
    first: [groups.joinAsInstance],
    drawn: [
      ...times(2, groups.joinAsInstance, groups.sync, groups.heartbeat),
      groups.leave,
      ...offsets,
    ],
  },
  {
    name: 'share-groups',
    area: 'groups',
    first: [],
    drawn: OF_SHARE_GROUPS,
  },
  {
    name: 'broker-configs',
    area: 'admin',
    first: [],
    drawn: [admin.alterBroker],
  },
  {
    name: 'rare',
    area: 'admin',
    first: [],
    drawn: RARE,
  },
]

export async function runSequence(
  address: string,
  release: ReleaseFacts,
  { name, first, drawn }: Theme,
  seed: number,
): Promise<Answer[]> {
  const session = new Session(address, release, `${name}-${seed}`, seed)
  try {
    for (const step of [admin.createOwnTopic, ...first]) await step(session)
    for (let count = 0; count < STEPS_OF_A_SEQUENCE; count++)
      await session.random.pick(drawn)(session)
    return session.answers
  } finally {
    session.close()
  }
}
