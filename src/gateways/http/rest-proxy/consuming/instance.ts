import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../../client/broker-error.ts'
import { commitOffsets, type OffsetToCommit } from '../../../../client/committed-offsets.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { TopicPartition } from '../../../../client/topic-partition.ts'
import { HOUR_MS } from '../../../../config/keys/row.ts'
import { within } from '../../../../env/pause.ts'
import { authorize, may } from '../../access.ts'
import { CodedError } from '../../errors.ts'
import type { Gateway } from '../../gateway.ts'
import type { Call } from '../call.ts'
import type { Format } from '../formats.ts'
import { Assignment, type Reset } from './assignment.ts'
import { type Cursor, Fetcher } from './fetcher.ts'
import { Membership } from './membership.ts'
import type { Source } from './polls.ts'
import { TopicPattern } from './topic-pattern.ts'

export interface InstanceSettings {
  readonly groupId: string
  readonly name: string
  readonly format: Format
  readonly reset: Reset
  readonly commitsByItself: boolean
  readonly minBytes: number
  /** The default timeout of a poll, which is also its maximum. */
  readonly timeoutMs: number | undefined
}

/** How long a request waits for a rebalance. A group's first one takes less by default. */
const JOIN_WAIT_MS = 5_000
/** Polls look for new topics, partitions and members this often. */
const LOOK_AGAIN_MS = 1_000

const NOT_A_MEMBER: ReadonlySet<number> = new Set([
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.REBALANCE_IN_PROGRESS,
])

/** A consumer instance. It is a member of its group, or reads manually assigned partitions. */
export class Instance implements Source {
  readonly settings: InstanceSettings
  readonly assignment: Assignment
  readonly fetcher: Fetcher
  readonly client: KafkaClient
  readonly #gateway: Gateway
  #membership: Membership | undefined
  #pattern: TopicPattern | undefined
  #lookAtMs = 0
  /** When auto-commit has last committed the positions that have not moved. */
  #renewedMs: number
  /** The poll that is under way, until its response has ended. */
  #polling: Promise<void> | undefined
  /** The latest change of the subscription or the assignment. The next change waits for it. */
  #changing: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(gateway: Gateway, settings: InstanceSettings) {
    this.#gateway = gateway
    this.#renewedMs = gateway.context.env.clock.now()
    this.settings = settings
    this.client = gateway.client.fork()
    this.fetcher = new Fetcher(this.client)
    this.assignment = new Assignment(this.client, settings.groupId, settings.reset)
  }

  get topics(): readonly string[] {
    return this.#membership?.topics ?? []
  }

  /** Replaces the subscription, and begins to join. */
  subscribe(call: Call, wanted: readonly string[] | TopicPattern): Promise<void> {
    return this.#change(async () => {
      const pattern = wanted instanceof TopicPattern ? wanted : undefined
      const isOtherKind = this.#membership
        ? (pattern === undefined) !== (this.#pattern === undefined)
        : this.assignment.partitions.length > 0
      if (isOtherKind) throw exclusive()
      const topics = wanted instanceof TopicPattern ? await wanted.topicsFor(call) : wanted
      await this.assignment.noteEnds(topics)
      this.#mustBeOpen()
      this.#pattern = pattern
      this.#membership ??= new Membership(this.client, this.settings.groupId, {
        revoking: () => this.#commitByItself(),
        assigned: (partitions, isContinuous) => this.assignment.replace(partitions, isContinuous),
      })
      await this.#membership.update(topics)
    })
  }

  assign(partitions: readonly TopicPartition[]): Promise<void> {
    return this.#change(async () => {
      if (this.#membership !== undefined) throw exclusive()
      await this.#commitByItself()
      await this.assignment.noteEnds([...new Set(partitions.map(({ topic }) => topic))])
      this.assignment.replace(partitions, true)
    })
  }

  /** Ends the subscription or the manual assignment. */
  unsubscribe(): Promise<void> {
    return this.#change(() => this.#leave())
  }

  /** Waits a while for a rebalance that is under way. */
  async settled(): Promise<void> {
    await this.#membership?.settled(JOIN_WAIT_MS)
  }

  /** Sends a heartbeat now, to learn at once whether the group rebalances. */
  hurry(): void {
    this.#membership?.hurry()
  }

  /** Waits for the previous poll to end. Resolves to false if that takes until `endMs`. */
  async beginPoll({ request }: Call, endMs: number): Promise<boolean> {
    const { clock } = this.client.world
    while (this.#polling !== undefined) {
      if (clock.monotonicMs() >= endMs) return false
      await within(clock, endMs - clock.monotonicMs(), this.#polling, () => undefined)
    }
    this.#polling = new Promise<void>((resolve) => request.onClose(resolve)).then(() => {
      this.#polling = undefined
    })
    // A client that asks for more has processed the records of the last poll.
    await this.#commitByItself()
    return true
  }

  async cursors(call: Call, limitMs: number): Promise<readonly Cursor[]> {
    this.#mustBeOpen()
    const [membership, pattern] = [this.#membership, this.#pattern]
    const isReadable = (topic: string) => may(call.user, 'READ', 'TOPIC', topic)
    const named = membership?.topics ?? this.assignment.partitions.map(({ topic }) => topic)
    if (membership === undefined && named.length === 0) {
      throw new CodedError(40903, 'the instance has neither a subscription nor an assignment')
    }
    for (const topic of pattern ? [] : new Set(named)) authorize(call.user, 'READ', 'TOPIC', topic)
    if (membership !== undefined) {
      await this.#lookAgain(call, membership)
      await membership.settled(limitMs)
      if (!membership.isStable) return []
    }
    return (await this.assignment.cursors()).filter(({ topic }) => isReadable(topic))
  }

  isCurrent(cursor: Cursor): boolean {
    return this.#membership?.isStable !== false && this.assignment.isCurrent(cursor)
  }

  reset(cursor: Cursor): Promise<void> {
    return this.assignment.reset(cursor)
  }

  /** Commits the offsets, or without any the positions behind all returned records. */
  async commit(offsets: readonly OffsetToCommit[] | undefined): Promise<void> {
    const attempt = () =>
      offsets ? this.#commit(offsets) : this.assignment.commit('all', (due) => this.#commit(due))
    await attempt()
      .catch(async (error: unknown) => {
        if (!isNotAMember(error) || this.#membership?.isStable !== false) throw error
        await this.settled()
        await attempt()
      })
      .catch((error: unknown) => {
        if (!isNotAMember(error)) throw error
        const cause = this.#membership ? 'is rebalancing' : 'has members, and the instance is none'
        throw new CodedError(40903, `nothing was committed: the group ${cause}`)
      })
  }

  /** Does the automatic commit and leaves the group, but gives up on both after `limitMs`. */
  async close(limitMs: number): Promise<void> {
    this.#isClosed = true
    await within(this.client.world.clock, limitMs, this.#leave(), () => undefined)
    this.abandon()
  }

  /** Ends all requests, and neither commits nor leaves the group. */
  abandon(): void {
    this.#isClosed = true
    this.client.close()
  }

  #change(run: () => Promise<void>): Promise<void> {
    const changing = this.#changing.then(run, run)
    this.#changing = changing
    return changing
  }

  async #lookAgain(call: Call, membership: Membership): Promise<void> {
    const nowMs = this.client.world.clock.monotonicMs()
    if (nowMs < this.#lookAtMs) return
    this.#lookAtMs = nowMs + LOOK_AGAIN_MS
    membership.hurry()
    await this.#change(async () =>
      membership.update((await this.#pattern?.topicsFor(call)) ?? membership.topics),
    )
  }

  async #leave(): Promise<void> {
    await this.#commitByItself()
    const membership = this.#membership
    this.#membership = undefined
    this.#pattern = undefined
    this.assignment.clear()
    await membership?.leave().catch((error: unknown) => this.#note(error, 'leave its group'))
  }

  /** Commits if auto-commit is on. After a failure, the next member reads some records again. */
  async #commitByItself(): Promise<void> {
    if (!this.settings.commitsByItself) return
    // In a group without members, the offset of an idle partition would expire.
    const nowMs = this.#gateway.context.env.clock.now()
    const renews = this.#membership === undefined && nowMs - this.#renewedMs > HOUR_MS
    if (renews) this.#renewedMs = nowMs
    await this.assignment
      .commit(renews ? 'all' : 'moved', (due) => this.#commit(due))
      .catch((error: unknown) => this.#note(error, 'commit'))
  }

  #commit(offsets: readonly OffsetToCommit[]): Promise<void> {
    const committer = this.#membership?.committer ?? { groupId: this.settings.groupId }
    return commitOffsets(this.client, committer, offsets)
  }

  #note(error: unknown, action: string): void {
    const { logger } = this.#gateway.context.env
    const details = { err: error, groupId: this.settings.groupId, action }
    logger.debug(details, 'an action of a consumer instance of the REST Proxy failed')
  }

  #mustBeOpen(): void {
    if (this.#isClosed) throw new CodedError(40403, 'the consumer instance was deleted')
  }
}

function isNotAMember(error: unknown): boolean {
  return error instanceof BrokerError && NOT_A_MEMBER.has(error.code)
}

function exclusive(): CodedError {
  const reason = 'topics, a pattern and assigned partitions exclude each other'
  return new CodedError(40903, `${reason}; delete the subscription first`)
}
