import { ErrorCode } from '#protocol'
import { countWithNoun } from '../../base/plural.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { readSubscribedTopics } from '../../broker/group/consumer/embedded-protocol.ts'
import {
  LimitedMap,
  type Observation,
  type Rule,
  type RuleHost,
  recordsIn,
  topicOf,
  type Watches,
} from './rule.ts'

/** kafkajs may take the five seconds of its `maxWaitTimeInMs` before it rejoins. */
const PATIENCE_MS = 6_000
/** The errors after which a member has to join again. */
const REJOIN = [
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'REBALANCE_IN_PROGRESS',
  'FENCED_MEMBER_EPOCH',
] as const

interface Group {
  /** The subscription of the member that joined last. */
  topics: readonly string[]
  /** Set from an error until a member joins, or shows that it is still in the group. */
  absence?: Absence | undefined
}

interface Absence {
  readonly clientId: string | null
  readonly cause: string
  readonly atMs: number
  readonly sinceMs: number
  /** Counts the records of the group's topics. */
  readonly count: () => number
  /** Their number at the error, or when the member left. */
  records: number
}

/** Finds groups whose member was told to join again and never did, while records kept coming. */
export class StoppedConsumerRule implements Rule {
  readonly #host: RuleHost
  readonly #groups: LimitedMap<Group>

  constructor(host: RuleHost) {
    this.#host = host
    this.#groups = new LimitedMap(host, 'groups')
  }

  readonly outside: Watches = {
    JoinGroup: (_, { groupId, protocolType, protocols: [protocol] }) => {
      const topics =
        protocolType === 'consumer' && protocol && readSubscribedTopics(protocol.metadata)
      this.#joins(groupId, topics || [])
    },
    ConsumerGroupHeartbeat: (context, { groupId, memberEpoch, subscribedTopicNames }, on) => {
      if (memberEpoch === 0) this.#joins(groupId, subscribedTopicNames ?? [])
      if (memberEpoch < 0) this.#leaves(groupId)
      else on((response) => this.#answered(context, groupId, 'heartbeat', response?.errorCode))
    },
    Heartbeat: (context, { groupId }, on) =>
      on((response) => this.#answered(context, groupId, 'heartbeat', response?.errorCode)),
    OffsetCommit: (context, { groupId, generationIdOrMemberEpoch }, on) => {
      if (generationIdOrMemberEpoch < 0) return
      on((response) => {
        this.#answered(context, groupId, 'commit', response?.topics[0]?.partitions[0]?.errorCode)
      })
    },
    // kafkajs also leaves when it crashes, so this does not show that the consumer was closed.
    LeaveGroup: (_, { groupId }) => this.#leaves(groupId),
  }

  #joins(groupId: string, topics: readonly string[]): void {
    const group = this.#groups.obtain(groupId, () => ({ topics }))
    if (group === undefined) return
    group.topics = topics
    group.absence = undefined
  }

  #leaves(groupId: string): void {
    const absence = this.#groups.get(groupId)?.absence
    if (absence !== undefined) absence.records = absence.count()
  }

  #answered({ broker, clientId }: RequestContext, groupId: string, what: string, code?: number) {
    const group = this.#groups.get(groupId)
    if (group === undefined) return
    if (code === ErrorCode.NONE) group.absence = undefined
    const error = REJOIN.find((name) => ErrorCode[name] === code)
    if (error === undefined || group.absence !== undefined) return
    const { clock } = this.#host
    const count = () =>
      group.topics.reduce((sum, name) => sum + recordsIn(this.#host, topicOf(broker, name)), 0)
    const times = { atMs: clock.now(), sinceMs: clock.monotonicMs() }
    group.absence = {
      clientId,
      cause: `Its ${what} got ${error}`,
      count,
      records: count(),
      ...times,
    }
  }

  *judge(): Iterable<Observation> {
    if (!this.#host.seesAll()) return
    for (const [group, { absence }] of this.#groups) {
      if (absence === undefined) continue
      const { clientId, cause, atMs, sinceMs, count, records } = absence
      const [absentMs, growth] = [this.#host.clock.monotonicMs() - sinceMs, count() - records]
      if (absentMs < PATIENCE_MS || growth <= 0) continue
      const what = `${cause}, and no member joined in the next ${Math.floor(absentMs / 1000)} s, while the lag grew by ${countWithNoun(growth, 'record')}.`
      yield { kind: 'stopped-consumer', clientId, group, what, atMs, isAdvice: true }
    }
  }
}
