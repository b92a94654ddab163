import {
  type ControlRequest,
  type ControlResponseBody,
  type controlWire,
  ErrorCode,
  KafkaError,
  LEASE_SETTLEMENTS,
  toNumber,
} from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import type { Clock, Random, Timer } from '../../env/env.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { LeaseSettlement } from './acquisition.ts'
import { keyText } from './share-coordinator-shard.ts'
import {
  type PartitionTaken,
  type ResponseMemory,
  ShareFetch,
  type ShareFetchCaller,
} from './share-fetch.ts'
import type { SharePartition } from './share-partition.ts'
import type { SharePartitions } from './share-partitions.ts'
import type { ShareKey } from './state-records.ts'
import { SubscriptionRequests, type WantedLeases } from './subscription-requests.ts'
import { trimToAcquired } from './trimmed.ts'

type AcquireRequest = controlWire.control.AcquireLeasesRequest.$Properties
type SettleRequest = controlWire.control.SettleLeasesRequest.$Properties
type WirePartition = controlWire.control.LeasedPartition.$Properties
type WireSettlement = controlWire.control.LeaseSettlement.$Properties

export interface LeaseManagerOptions {
  /** Clock of the broker, for the times that records wait for. */
  readonly clock: Clock
  /** The clock for lease deadlines, so that a test that advances `clock` does not expire leases. */
  readonly connectionClock: Clock
  readonly random: Random
  readonly metadata: MetadataView
  readonly partitions: SharePartitions
  readonly memory: ResponseMemory
}

const MAX_BYTES = 4 * 1024 * 1024
const MAX_LEASE_MS = 12 * 3_600_000
/** A partition is dropped after one to two such periods without requests and leases. */
const IDLE_MS = 30_000
const MAX_EPOCH = 2 ** 31 - 1

/**
 * Leases the records of share groups to the services of any node. A lease is an acquisition lock
 * with a deadline of its own, which belongs to no member and no connection.
 */
export class LeaseManager {
  readonly #options: LeaseManagerOptions
  readonly #held = new Map<string, { readonly key: ShareKey; isUsed: boolean }>()
  /** The requests that are waiting for records, each with its partitions. */
  readonly #waiting = new Map<ShareFetch, readonly ShareKey[]>()
  readonly #subscriptions: SubscriptionRequests
  #lastEpoch: number | undefined
  #sweep: Timer | undefined

  constructor(options: LeaseManagerOptions) {
    this.#options = options
    this.#subscriptions = new SubscriptionRequests({
      hold: (key) => this.#hold(key),
      interrupt: (groupId) => {
        for (const [fetch, [key]] of this.#waiting) if (key?.groupId === groupId) fetch.interrupt()
      },
      nextEpoch: () => this.#nextEpoch(),
      acquire: (wanted, caller) => this.#lease(wanted, caller),
      ...options,
    })
  }

  /** Returns undefined if the message is for another module. */
  receive(
    request: ControlRequest,
    caller: ShareFetchCaller,
  ): Promise<ControlResponseBody> | undefined {
    if (request.request === 'subscription') {
      return this.#subscriptions.respond(request.subscription, caller)
    }
    if (request.request === 'shareStatus') return this.status(request.shareStatus)
    if (request.request === 'acquireLeases') return this.#acquire(request.acquireLeases, caller)
    return request.request === 'settleLeases' ? this.#settle(request.settleLeases) : undefined
  }

  status(
    request: controlWire.control.ShareStatusRequest.$Properties,
  ): Promise<ControlResponseBody> {
    return this.#subscriptions.status(request)
  }

  /** Answers all waiting requests. */
  stop(): void {
    this.#sweep?.cancel()
    for (const fetch of this.#waiting.keys()) fetch.interrupt()
  }

  async #acquire(request: AcquireRequest, caller: ShareFetchCaller): Promise<ControlResponseBody> {
    const { partitions } = this.#options
    const keys = (request.partitions ?? []).map(this.#keysOf(request))
    for (const key of keys) this.#hold(key)
    const terms = {
      startAt: START_POINTS.find((name) => name === request.startAt),
      isOrderedByKey: request.orderByKey ?? false,
    }
    const open = (key: ShareKey) => {
      const partition = partitions.get(key)
      partition.lease(terms)
      return partition
    }
    if (!request.maxRecords) {
      const loaded = await Promise.all(keys.map((key) => load(key, open)))
      return { acquireLeases: { partitions: loaded.filter(({ errorCode }) => errorCode) } }
    }
    const wanted = {
      keys,
      open,
      memberId: this.#nextEpoch(),
      lockedUntilMs: () => this.#deadlineAfter(request.leaseMs),
      maxWaitMs: request.maxWaitMs ?? 0,
      maxBytes: MAX_BYTES,
      maxRecords: request.maxRecords,
    }
    return { acquireLeases: { partitions: await this.#lease(wanted, caller) } }
  }

  async #lease(wanted: WantedLeases, caller: ShareFetchCaller): Promise<WirePartition[]> {
    const { connectionClock, memory } = this.#options
    const { keys, memberId } = wanted
    const opened = new Map<ShareKey, SharePartition>()
    const open = (key: ShareKey) => {
      const partition = wanted.open(key)
      opened.set(key, partition)
      return partition
    }
    const fetch = new ShareFetch(connectionClock, open, { memory, isStrict: true, ...wanted })
    this.#waiting.set(fetch, keys)
    const taken = await fetch.run(keys, caller).finally(() => this.#waiting.delete(fetch))
    if (taken === undefined) for (const each of opened.values()) each.returnLeases(memberId)
    return (taken ?? []).map((each) => toWire(each, wanted))
  }

  /**
   * Returns a new lease epoch. Each request needs its own, since a returned record is leased again
   * with the same delivery count. The first is random, so that leaders use different epochs.
   */
  #nextEpoch(): number {
    this.#lastEpoch = 1 + ((this.#lastEpoch ?? this.#options.random.below(MAX_EPOCH)) % MAX_EPOCH)
    return this.#lastEpoch
  }

  async #settle(request: SettleRequest): Promise<ControlResponseBody> {
    const keyOf = this.#keysOf(request)
    const results = (request.partitions ?? []).map(async ({ partitionIndex, settlements }) => {
      try {
        return { applied: await this.#settleIn(keyOf(partitionIndex ?? 0), settlements ?? []) }
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
        return { errorCode: error.code, errorMessage: error.message }
      }
    })
    return { settleLeases: { partitions: await Promise.all(results) } }
  }

  async #settleIn(key: ShareKey, settlements: readonly WireSettlement[]): Promise<boolean[]> {
    const { partitions } = this.#options
    partitions.requireLeader(key)
    const partition = partitions.known(key)
    if (partition === undefined || partition.isClosed) return settlements.map(() => false)
    return partition.settleLeases(settlements.map((each) => this.#fromWire(each)))
  }

  #fromWire(wire: WireSettlement): LeaseSettlement {
    const type = LEASE_SETTLEMENTS[wire.type ?? 0]
    if (type === undefined) throw new KafkaError(ErrorCode.INVALID_REQUEST, 'unknown settlement')
    const notBeforeMs = toNumber(wire.notBeforeMs ?? 0)
    const isPast = notBeforeMs <= this.#options.clock.now()
    return {
      type,
      offset: toNumber(wire.offset ?? 0),
      deliveryCount: wire.deliveryCount ?? 0,
      leaseEpoch: wire.leaseEpoch ?? 0,
      notBeforeMs: notBeforeMs === 0 ? undefined : isPast ? 0 : notBeforeMs,
      lockedUntilMs: this.#deadlineAfter(wire.leaseMs),
    }
  }

  #deadlineAfter(leaseMs: number | null | undefined): number {
    return this.#options.connectionClock.monotonicMs() + Math.min(leaseMs ?? 0, MAX_LEASE_MS)
  }

  #keysOf({ groupId, topic }: SettleRequest | AcquireRequest): (partition: number) => ShareKey {
    const topicId = this.#options.metadata.current.topicsByName.get(topic ?? '')?.topicId
    if (topicId === undefined) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    return (partition) => ({ groupId: groupId ?? '', topicId, partition })
  }

  #hold(key: ShareKey): void {
    const text = keyText(key)
    if (!this.#held.has(text)) this.#options.partitions.hold(key)
    this.#held.set(text, { key, isUsed: true })
    this.#sweep ??= this.#options.connectionClock.after(IDLE_MS, () => this.#dropIdle())
  }

  #dropIdle(): void {
    const { partitions, connectionClock } = this.#options
    for (const keys of this.#waiting.values()) for (const key of keys) this.#hold(key)
    for (const [text, held] of this.#held) {
      if (!held.isUsed && partitions.known(held.key)?.hasLeases !== true) {
        this.#held.delete(text)
        partitions.drop(held.key)
      }
      held.isUsed = false
    }
    this.#sweep =
      this.#held.size === 0 ? undefined : connectionClock.after(IDLE_MS, () => this.#dropIdle())
  }
}

const START_POINTS = ['earliest', 'latest'] as const

function toWire(taken: PartitionTaken, { memberId, isTrimmed }: WantedLeases): WirePartition {
  const { key, errorCode, errorMessage, acquired } = taken
  const leaseEpoch = Number(memberId)
  const records = Buffer.concat(isTrimmed ? trimToAcquired(taken.records, acquired) : taken.records)
  bigBuffers.releaseAll(taken.records)
  const partitionIndex = key.partition
  return { partitionIndex, errorCode, errorMessage, leaseEpoch, records, acquired: [...acquired] }
}

/** Loads or rechecks a partition's state, since the group may have been deleted and recreated. */
async function load(
  key: ShareKey,
  open: (key: ShareKey) => SharePartition,
): Promise<WirePartition> {
  try {
    await open(key).check()
    return { partitionIndex: key.partition }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { partitionIndex: key.partition, errorCode: error.code, errorMessage: error.message }
  }
}
