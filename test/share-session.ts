import { ErrorCode, type ShareFetchResponse } from '#protocol'
import type { Acknowledgement } from '../src/client/acquired-records.ts'
import type { BrokerConnection } from '../src/client/broker-connection.ts'
import { BrokerError, errorIn, throwIfError } from '../src/client/broker-error.ts'
import type { KafkaClient } from '../src/client/kafka-client.ts'
import { connectToLeader } from '../src/client/leaders.ts'
import { endOfTurn } from '../src/env/pause.ts'

export interface PartitionId {
  readonly topicId: string
  readonly partition: number
}

export interface ShareSessionOptions {
  readonly groupId: string
  readonly memberId: string
  readonly maxRecords: number
  readonly maxBytes: number
  readonly maxWaitMs: number
}

interface Pending extends Acknowledgement {
  readonly stored: () => void
  readonly failed: (error: Error) => void
}

/** Session epochs with a special meaning. */
const OPENING = 0
const CLOSING = -1
const MAX_EPOCH = 2 ** 31 - 1
/** ShareAcquireMode: no more than `maxRecords`, even within a batch (KIP-1206). */
const RECORD_LIMIT = 1
const FIRST_VERSION_WITH_RECORD_LIMIT = 2

/**
 * A member's share session with one broker, on a connection of its own. Its requests are numbered,
 * so they are sent one at a time. It ends with the first request that fails, and the broker then
 * releases the records that the member holds.
 */
export class ShareSession {
  readonly #fork: KafkaClient
  readonly #nodeId: number
  readonly #options: ShareSessionOptions
  #connection: BrokerConnection | undefined
  #epoch = OPENING
  /** The partitions that the broker has in the session. */
  #partitions = new Map<string, PartitionId>()
  /** The acknowledgements that are not sent yet, keyed by the `acquired` of `acknowledge`. */
  #pending = new Map<PartitionId, Pending[]>()
  /** Resolves when the last queued request has ended. Never rejects. */
  #last: Promise<unknown> = Promise.resolve()
  #isFetching = false
  #isClosing = false
  #ended: Error | undefined

  constructor(client: KafkaClient, nodeId: number, options: ShareSessionOptions) {
    this.#fork = client.fork()
    this.#nodeId = nodeId
    this.#options = options
  }

  get isOpen(): boolean {
    return this.#ended === undefined && this.#connection?.isOpen !== false
  }

  fetch(partitions: readonly PartitionId[]): Promise<ShareFetchResponse> {
    return this.#inTurn(async (connection) => {
      if (this.#isClosing) throw closedError()
      const { groupId, memberId, maxRecords, maxBytes, maxWaitMs } = this.#options
      const wanted = new Map(partitions.map((each) => [keyOf(each), each]))
      const added = partitions.filter((each) => !this.#partitions.has(keyOf(each)))
      const forgotten = [...this.#partitions.values()].filter((each) => !wanted.has(keyOf(each)))
      this.#partitions = wanted
      const isStrict = (connection.versionOf('ShareFetch') ?? 0) >= FIRST_VERSION_WITH_RECORD_LIMIT
      const request = {
        groupId,
        memberId,
        shareSessionEpoch: this.#nextEpoch(),
        maxWaitMs: this.#pending.size > 0 ? 0 : maxWaitMs,
        minBytes: 1,
        maxBytes,
        maxRecords,
        batchSize: maxRecords,
        shareAcquireMode: isStrict ? RECORD_LIMIT : undefined,
        topics: topicsOf(added.map((partition) => [partition, []])),
        forgottenTopicsData: [...Map.groupBy(forgotten, ({ topicId }) => topicId)].map(
          ([topicId, own]) => ({ topicId, partitions: own.map(({ partition }) => partition) }),
        ),
      }
      const timeoutMs = this.#fork.settings.requestTimeoutMs + maxWaitMs
      this.#isFetching = true
      const response = await connection.request('ShareFetch', request, timeoutMs).finally(() => {
        this.#isFetching = false
      })
      throwIfError(response)
      return response
    })
  }

  /**
   * Resolves when the broker has stored the acknowledgement. `acquired` is the same object for all
   * records of a partition that one fetch has returned, and their locks expire together. A broker
   * refuses all acknowledgements of a partition in a request if one lock has expired, so those of
   * different fetches get different requests.
   */
  acknowledge(acquired: PartitionId, acknowledgement: Acknowledgement): Promise<void> {
    return new Promise((stored, failed) => {
      if (this.#ended !== undefined) throw lostError(this.#ended)
      // A failure reaches the callers through `#end`.
      if (this.#pending.size === 0) void this.#inTurn((each) => this.#sendPending(each))
      const pending = this.#pending.get(acquired) ?? []
      pending.push({ ...acknowledgement, stored, failed })
      this.#pending.set(acquired, pending)
    })
  }

  /** Sends the remaining acknowledgements, and releases all other records. Never rejects. */
  async close(): Promise<void> {
    this.#isClosing = true
    // A waiting fetch is not awaited, since closing the connection also releases the records.
    const isWaiting = this.#isFetching && this.#pending.size === 0
    if (this.#epoch !== OPENING && !isWaiting) {
      const { groupId, memberId } = this.#options
      const request = { groupId, memberId, shareSessionEpoch: CLOSING, topics: [] }
      void this.#inTurn((each) => each.request('ShareAcknowledge', request))
      await this.#last
    }
    this.#end(closedError())
  }

  async #sendPending(connection: BrokerConnection): Promise<void> {
    await endOfTurn(this.#fork.world.clock)
    const taken = this.#pending
    this.#pending = new Map()
    try {
      while (taken.size > 0) {
        const oneEach = new Map([...taken].reverse().map((entry) => [keyOf(entry[0]), entry]))
        await this.#sendAcknowledgements(connection, [...oneEach.values()])
        for (const [acquired] of oneEach.values()) taken.delete(acquired)
      }
    } catch (error) {
      if (error instanceof Error) failAll(taken, lostError(error))
      throw error
    }
  }

  async #sendAcknowledgements(
    connection: BrokerConnection,
    partitions: readonly (readonly [PartitionId, readonly Pending[]])[],
  ): Promise<void> {
    const { groupId, memberId } = this.#options
    const response = await connection.request('ShareAcknowledge', {
      groupId,
      memberId,
      shareSessionEpoch: this.#nextEpoch(),
      topics: topicsOf(partitions),
    })
    throwIfError(response)
    const results = new Map(
      response.responses.flatMap(({ topicId, partitions: own }) =>
        own.map((each) => [keyOf({ topicId, partition: each.partitionIndex }), each] as const),
      ),
    )
    for (const [partition, pending] of partitions) {
      const error = errorIn(results.get(keyOf(partition)) ?? NO_RESULT)
      for (const { stored, failed } of pending) {
        if (error === undefined) stored()
        else failed(error)
      }
    }
  }

  /** Runs `send` after all earlier requests. A failure ends the session, even if nobody waits. */
  #inTurn<Value>(send: (connection: BrokerConnection) => Promise<Value>): Promise<Value> {
    const result = this.#last.then(async () => {
      if (this.#ended !== undefined) throw this.#ended
      this.#connection ??= await connectToLeader(this.#fork, this.#nodeId)
      return send(this.#connection)
    })
    this.#last = result.then(
      () => undefined,
      (error: Error) => this.#end(error),
    )
    return result
  }

  #nextEpoch(): number {
    const epoch = this.#epoch
    this.#epoch = epoch === MAX_EPOCH ? 1 : epoch + 1
    return epoch
  }

  #end(error: Error): void {
    this.#ended ??= error
    this.#fork.close()
    failAll(this.#pending, lostError(this.#ended))
    this.#pending.clear()
  }
}

const NO_RESULT = {
  errorCode: ErrorCode.UNKNOWN_SERVER_ERROR,
  errorMessage: 'the response has no result for the partition',
}

function keyOf({ topicId, partition }: PartitionId): string {
  return `${topicId}-${partition}`
}

function closedError(): BrokerError {
  return new BrokerError(ErrorCode.SHARE_SESSION_NOT_FOUND, 'the consumer is closed')
}

function lostError({ message }: Error): BrokerError {
  const reason = `the share session has ended, and the record may be delivered again: ${message}`
  return new BrokerError(ErrorCode.SHARE_SESSION_NOT_FOUND, reason)
}

function failAll(pending: ReadonlyMap<PartitionId, readonly Pending[]>, error: Error): void {
  for (const own of pending.values()) for (const { failed } of own) failed(error)
}

/** Returns the `topics` of a ShareFetch or ShareAcknowledge request. */
function topicsOf(partitions: readonly (readonly [PartitionId, readonly Acknowledgement[]])[]) {
  return [...Map.groupBy(partitions, ([{ topicId }]) => topicId)].map(([topicId, own]) => ({
    topicId,
    partitions: own.map(([{ partition }, acknowledgements]) => ({
      partitionIndex: partition,
      acknowledgementBatches: batchesOf(acknowledgements),
    })),
  }))
}

/** Sorts by offset, as brokers require, and merges neighbours of the same type. */
function batchesOf(acknowledgements: readonly Acknowledgement[]) {
  const batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
  const sorted = [...acknowledgements].sort((left, right) => left.firstOffset - right.firstOffset)
  for (const { firstOffset, lastOffset, type } of sorted) {
    const last = batches.at(-1)
    if (last?.lastOffset === firstOffset - 1 && last.acknowledgeTypes[0] === type) {
      last.lastOffset = lastOffset
    } else {
      batches.push({ firstOffset, lastOffset, acknowledgeTypes: [type] })
    }
  }
  return batches
}
