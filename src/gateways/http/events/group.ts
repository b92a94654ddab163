import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import { isRetriable, type KafkaClient } from '../../../client/kafka-client.ts'
import { LeaseConsumer, type LeasedRecord } from '../../../client/lease-consumer.ts'
import { within } from '../../../env/pause.ts'
import { HttpError } from '../../../http/http-error.ts'
import { CodedError } from '../errors.ts'
import { checkOtherMembers, disagreement, memberClientId } from './group-filter.ts'
import type { GroupOptions } from './options.ts'
import { MAX_RECORDS_PER_REQUEST, Prefetcher } from './prefetcher.ts'

const START_AT = { start: 'earliest', end: 'latest' } as const

export interface Member {
  /** How many more records the subscriber can take now. */
  readonly room: number
  give(record: LeasedRecord): void
  fail(error: unknown): void
}

/** This node's subscribers of one topic in one group. They act as one share group member. */
export class Group {
  readonly members = new Set<Member>()
  readonly consumer: LeaseConsumer
  /** For each lease that a member was sent, what to call when it has ended. */
  readonly unsettled = new Map<string, () => void>()
  readonly #client: KafkaClient
  readonly #options: GroupOptions
  /** Members that have room, in the order of their turns. */
  readonly #ready = new Set<Member>()
  readonly #prefetcher: Prefetcher
  #checked: Promise<void> | undefined
  #lastError: Error | undefined
  #isLeasing = false

  constructor(parent: KafkaClient, options: GroupOptions) {
    const { groupId, topic, from, isOrderedByKey } = options
    const startAt = from && START_AT[from]
    const onError = (error: Error) => this.#noteError(error)
    const client = parent.fork(memberClientId(parent.settings.clientId, options))
    this.#client = client
    this.#options = options
    this.consumer = new LeaseConsumer(client, { groupId, topic, startAt, isOrderedByKey, onError })
    this.#prefetcher = new Prefetcher(this.consumer, client.world.clock)
  }

  /** Throws `HttpError` if a subscriber with these options would disturb the others. */
  checkAgrees({ selection, isOrderedByKey, groupId }: GroupOptions): void {
    const own = this.#options
    const isSame = selection.recordsName === own.selection.recordsName
    if (isSame && isOrderedByKey === own.isOrderedByKey) return
    throw disagreement(groupId, isSame ? 'order' : 'filter or key')
  }

  /** Resolves when the group has its start offsets and no member has another filter. */
  ready(): Promise<void> {
    const { world, settings } = this.#client
    this.#checked ??= this.consumer
      .ready()
      .then(() => checkOtherMembers(this.#client, this.#options))
    return within(world.clock, settings.timeoutMs, this.#checked, () => {
      const cause = this.#lastError?.message ?? 'its coordinator does not answer'
      const reason = `the group ${this.#options.groupId} is not available: ${cause}`
      return Promise.reject(new HttpError(503, reason, { 'retry-after': '1' }))
    })
  }

  /** Gives the member records while it has room. */
  offer(member: Member): void {
    this.#ready.add(member)
    if (!this.#isLeasing) this.#lease().catch((error: unknown) => this.#fail(error))
  }

  withdraw(member: Member): void {
    this.#ready.delete(member)
  }

  async close(): Promise<void> {
    this.#prefetcher.giveBack()
    await this.consumer.close().finally(() => this.#client.close())
  }

  async #lease(): Promise<void> {
    this.#isLeasing = true
    for (let room = this.#room(); room > 0; room = this.#room()) {
      const records = await this.#prefetcher.next(room)
      if (records.length === 0) return
      for (const record of records) this.#handOut(record)
    }
    this.#isLeasing = false
  }

  #room(): number {
    let room = 0
    for (const member of this.#ready) {
      room += member.room
      if (room >= MAX_RECORDS_PER_REQUEST) return MAX_RECORDS_PER_REQUEST
    }
    return room
  }

  #handOut(record: LeasedRecord): void {
    if (!this.#options.selection.matches(record)) {
      void this.consumer.settle(record, { type: 'accept' })
      return
    }
    for (const member of this.#ready) {
      this.#ready.delete(member)
      if (member.room === 0) continue
      member.give(record)
      if (member.room > 0) this.#ready.add(member)
      return
    }
    void this.consumer.settle(record, { type: 'return' })
  }

  #noteError(error: Error): void {
    const { topic, groupId } = this.#options
    this.#lastError = error
    if (!(error instanceof BrokerError) || isRetriable(error)) return
    if (error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
      this.#fail(new CodedError(40401, `there is no topic ${topic}`))
    } else if (REFUSALS.has(error.code)) {
      this.#fail(new HttpError(409, `the group ${groupId} cannot be joined: ${error.message}`))
    }
  }

  /** Fails all members. The group is closed when the last of them has left. */
  #fail(error: unknown): void {
    for (const member of this.members) member.fail(error)
  }
}

/** Errors that another attempt would meet again. */
const REFUSALS: ReadonlySet<number> = new Set([
  ErrorCode.GROUP_ID_NOT_FOUND,
  ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
  ErrorCode.INVALID_GROUP_ID,
  ErrorCode.GROUP_MAX_SIZE_REACHED,
  ErrorCode.UNSUPPORTED_VERSION,
])
