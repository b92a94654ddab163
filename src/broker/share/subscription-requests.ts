import {
  type ControlResponseBody,
  type controlWire,
  ErrorCode,
  KafkaError,
  LEASE_SETTLEMENTS,
} from '#protocol'
import { MIB } from '../../config/keys/row.ts'
import type { Clock } from '../../env/env.ts'
import type { ShareFetchCaller, ShareFetchOptions } from './share-fetch.ts'
import type { SharePartition } from './share-partition.ts'
import type { SharePartitions } from './share-partitions.ts'
import type { ShareKey } from './state-records.ts'
import type { LeaseRange, SubscriptionTerms } from './subscribed-records.ts'

type Request = Omit<controlWire.control.SubscriptionRequest.$Properties, 'action'>
type Result = controlWire.control.SubscribedResult.$Properties
type Leased = controlWire.control.LeasedPartition.$Properties
type Open = (key: ShareKey) => SharePartition

export interface WantedLeases extends Omit<ShareFetchOptions, 'memory' | 'isStrict'> {
  readonly keys: readonly ShareKey[]
  readonly open: Open
  /** Whether batches are cut down to the leased records. */
  readonly isTrimmed?: boolean
}

export interface SubscriptionRequestsOptions {
  readonly clock: Clock
  readonly connectionClock: Clock
  readonly partitions: SharePartitions
  /** `LeaseManager` implements these four functions. */
  readonly hold: (key: ShareKey) => void
  readonly interrupt: (groupId: string) => void
  readonly nextEpoch: () => number
  readonly acquire: (wanted: WantedLeases, caller: ShareFetchCaller) => Promise<Leased[]>
}

/** Answers `SubscriptionRequest` of control.proto. */
export class SubscriptionRequests {
  readonly #options: SubscriptionRequestsOptions

  constructor(options: SubscriptionRequestsOptions) {
    this.#options = options
  }

  async respond(request: Request, caller: ShareFetchCaller): Promise<ControlResponseBody> {
    const { pull, settle, interrupt } = request
    const { partitions, hold } = this.#options
    const groupId = request.groupId ?? ''
    const topicId = Buffer.from(request.topicId ?? []).toString('base64url')
    const parts = request.partitions ?? []
    const keys = parts.map((each) => ({ groupId, topicId, partition: each.partitionIndex ?? 0 }))
    if (interrupt) {
      const gone = new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'the group was deleted')
      if (interrupt.isDeleted) for (const key of keys) partitions.known(key)?.close(gone)
      else this.#options.interrupt(groupId)
      return { subscription: {} }
    }
    for (const key of keys) hold(key)
    const terms = termsOf(request)
    const open = this.#opener(terms)
    if (pull) return { subscription: { leased: await this.#pull(keys, open, pull, caller) } }
    const results = parts.map(async (part, index): Promise<Result> => {
      try {
        const partition = open(keys[index]!)
        return await (settle
          ? this.#settle(partition, rangesOf(part.leases ?? []), settle, terms)
          : advance(partition, part.progress ?? []))
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
        return { errorCode: error.code, errorMessage: error.message }
      }
    })
    return { subscription: { results: await Promise.all(results) } }
  }

  /** Answers `ShareStatusRequest`, whose `terms` are set only for a Pub/Sub subscription. */
  async status(
    request: controlWire.control.ShareStatusRequest.$Properties,
  ): Promise<ControlResponseBody> {
    const { partitions, hold } = this.#options
    const open: Open = request.terms ? this.#opener(termsOf(request)) : (key) => partitions.get(key)
    const topicId = Buffer.from(request.topicId ?? []).toString('base64url')
    const all = await Promise.all(
      (request.partitions ?? []).map(async (partition) => {
        const key = { groupId: request.groupId ?? '', topicId, partition }
        hold(key)
        return open(key).status(request.endsPauses === true)
      }),
    )
    return { shareStatus: { partitions: all } }
  }

  /**
   * Returns a function that opens a partition with the subscription's settings. It applies them
   * only once, so that a request that has waited does not overwrite newer settings.
   */
  #opener(terms: SubscriptionTerms): Open {
    const opened = new Set<SharePartition>()
    const open: Open = (key) => {
      const partition = this.#options.partitions.get(key)
      if (opened.has(partition) || partition.subscribe(terms)) {
        opened.add(partition)
        return partition
      }
      partition.close(new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER))
      return open(key)
    }
    return open
  }

  #pull(
    keys: readonly ShareKey[],
    open: Open,
    pull: NonNullable<Request['pull']>,
    caller: ShareFetchCaller,
  ): Promise<Leased[]> {
    const { nextEpoch, acquire } = this.#options
    const byMachineClock = pull.byMachineClock === true
    const wanted = {
      keys,
      open,
      memberId: byMachineClock ? nextEpoch() : String(nextEpoch()),
      lockedUntilMs: () => this.#deadline(pull.leaseMs, byMachineClock),
      maxWaitMs: pull.maxWaitMs ?? 0,
      maxBytes: Math.max(1, pull.maxBytes ?? 0),
      maxRecords: Math.max(1, pull.maxRecords ?? 0),
      minDeliveryCount: pull.minDeliveryCount ?? 0,
      isTrimmed: true,
    }
    return acquire(wanted, caller)
  }

  async #settle(
    partition: SharePartition,
    ranges: readonly LeaseRange[],
    settle: NonNullable<Request['settle']>,
    { isOrderedByKey }: SubscriptionTerms,
  ): Promise<Result> {
    const type = LEASE_SETTLEMENTS[settle.type ?? 0]
    if (type === undefined) throw new KafkaError(ErrorCode.INVALID_REQUEST, 'unknown settlement')
    if (type === 'accept' && isOrderedByKey) await this.#readKeys(partition, ranges)
    const ofMachine = this.#deadline(settle.leaseMs, true)
    const ofBroker = this.#deadline(settle.leaseMs, false)
    const lockedUntilMs = (byMachineClock: boolean) => {
      const untilMs = byMachineClock ? ofMachine : ofBroker
      partition.expireAt(untilMs, byMachineClock)
      return untilMs
    }
    const settlement = {
      type,
      lockedUntilMs,
      failedMs: settle.failedMs || undefined,
      isLost: settle.isLost === true,
    }
    const isOfDeadline = type === 'extend' || type === 'return'
    const isToStore = isOfDeadline ? partition.storesDeadlines : type !== 'check'
    const outcomes = await partition.changeSubscribed(
      (records, logEndOffset) => records.settle(ranges, settlement, logEndOffset),
      isToStore,
    )
    return { outcomes }
  }

  /** Reads the records' keys if this leader is new, so that accepts keep each key's order. */
  async #readKeys(partition: SharePartition, ranges: readonly LeaseRange[]): Promise<void> {
    const offset = ranges.at(-1)?.lastOffset ?? 0
    const isKnown = await partition.changeSubscribed(
      (records, logEndOffset) => records.knowsOrderUpTo(offset, logEndOffset),
      false,
    )
    if (isKnown) return
    const nothing = { maxRecords: 1, minDeliveryCount: Number.POSITIVE_INFINITY, isStrict: true }
    const lock = { memberId: this.#options.nextEpoch(), lockedUntilMs: 0 }
    await partition.take({ count: 0, isOver: false, ...nothing, ...lock }, MIB, () => true)
  }

  #deadline(leaseMs: number | null | undefined, byMachineClock: boolean): number {
    const { clock, connectionClock } = this.#options
    return (byMachineClock ? connectionClock : clock).monotonicMs() + (leaseMs ?? 0)
  }
}

async function advance(partition: SharePartition, to: readonly number[]): Promise<Result> {
  await partition.check()
  const progress = await partition.changeSubscribed((records) => {
    records.advanceTo(to)
    return records.progress()
  }, to.length > 0)
  return { progress }
}

function termsOf({ terms }: Pick<Request, 'terms'>): SubscriptionTerms {
  return {
    isOrderedByKey: terms?.orderByKey ?? false,
    isExactlyOnce: terms?.exactlyOnce ?? false,
    minBackoffMs: terms?.minBackoffMs ?? 0,
    maxBackoffMs: terms?.maxBackoffMs ?? 0,
    lastAttempt: terms?.lastAttempt ?? 0,
  }
}

function rangesOf(numbers: readonly number[]): LeaseRange[] {
  const ranges: LeaseRange[] = []
  for (let at = 0; at < numbers.length; at += 4) {
    const [firstOffset = 0, count = 0, deliveryCount = 0, leaseEpoch = 0] = numbers.slice(
      at,
      at + 4,
    )
    ranges.push({ firstOffset, lastOffset: firstOffset + count - 1, deliveryCount, leaseEpoch })
  }
  return ranges
}
