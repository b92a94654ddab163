import { ErrorCode } from '#protocol'
import { buildBatch } from '../../../src/records/build.ts'
import { keyOf, type Partition } from '../client.ts'
import type { Outcome, Transaction, Written } from '../history.ts'
import type { SeededRandom } from '../seeded-random.ts'
import type {
  ProducerIdentity,
  TransactionClient,
  TransactionVersion,
} from '../transaction-client.ts'
import type { Scene } from './scene.ts'

export interface TransactionalProducerOptions {
  /** Name of the process. Several processes may compete for one transactional id. */
  readonly name: string
  readonly transactionalId: string
  readonly timeoutMs: number
}

/** Errors after which the same request can be retried. */
const PASSING: ReadonlySet<number> = new Set([
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])

/** EndTxn errors that guarantee that this request did not end the transaction. */
const NOT_ENDED: ReadonlySet<number> = new Set([
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.TRANSACTION_ABORTABLE,
])

/** Maximum number of attempts; then the transaction is abandoned. */
const MAX_TRIES = 20
const PAUSE_MS = 300
const MAX_VALUE_BYTES = 200

interface Offsets {
  readonly group: string
  readonly partition: Partition
  readonly offset: number
}

/** The state of the open transaction. */
interface Open {
  readonly invokedAtMs: number
  readonly writes: Written[]
  readonly reads: { readonly key: string; readonly value: string }[]
  readonly added: Set<string>
  offsets: Offsets | undefined
}

/**
 * A transactional producer that behaves like real clients: it writes in order, and initialises
 * itself again when its state is uncertain.
 */
export class TransactionalProducer {
  readonly #scene: Scene
  readonly #random: SeededRandom
  readonly #options: TransactionalProducerOptions
  readonly client: TransactionClient
  readonly #version: TransactionVersion
  #identity: ProducerIdentity | undefined
  /** The identity sent with InitProducerId (KIP-360). */
  #known: ProducerIdentity | undefined
  readonly #nextSequences = new Map<string, number>()
  #open: Open | undefined

  constructor(scene: Scene, random: SeededRandom, options: TransactionalProducerOptions) {
    this.#scene = scene
    this.#random = random
    this.#options = options
    this.client = scene.transactionClient(options.name, random)
    const preferred = random.pick([1, 2] as const)
    this.#version = this.client.mayUseVersion2 ? preferred : 1
  }

  get isIntroduced(): boolean {
    return this.#identity !== undefined
  }

  /** Initialises the producer. Returns false if that failed. */
  async introduce(): Promise<boolean> {
    const { transactionalId, timeoutMs, name } = this.#options
    await this.#scene.attempt(() => this.client.findTransactionCoordinator(transactionalId))
    const invokedAtMs = this.#scene.world.nowMs
    const known = this.#known
    const response = await this.#scene.attempt(() =>
      this.client.takeOver(transactionalId, timeoutMs, known),
    )
    const isOk = response?.errorCode === ErrorCode.NONE
    const identity = isOk ? response : { producerId: -1, producerEpoch: -1 }
    const { producerId, producerEpoch } = identity
    const action = { action: 'init', transactionalId, producerId, producerEpoch } as const
    this.#scene.recorder.add(name, invokedAtMs, isOk ? 'ok' : 'info', action)
    // A fenced producer may take the id back later, without a known identity.
    if (response !== undefined && !PASSING.has(response.errorCode)) this.#known = undefined
    if (isOk) this.#become({ producerId, producerEpoch })
    return isOk
  }

  begin(): void {
    const invokedAtMs = this.#scene.world.nowMs
    this.#open = { invokedAtMs, writes: [], reads: [], added: new Set(), offsets: undefined }
  }

  saw(key: string, value: string): void {
    this.#open!.reads.push({ key, value })
  }

  /** Writes a batch. If it returns false, the transaction can only be aborted. */
  async write(partition: Partition, values: readonly string[]): Promise<boolean> {
    const { writes } = this.#open!
    const key = keyOf(partition)
    const sequence = this.#nextSequences.get(key) ?? 0
    this.#nextSequences.set(key, sequence + values.length)
    const batch = this.#batch(values, sequence)
    const sentAtMs = this.#scene.world.nowMs
    const isAdded = await this.#add(partition)
    const isAcked = isAdded && (await this.#produce(partition, batch))
    for (const value of values) writes.push({ key, value, sentAtMs, isAcked })
    return isAcked
  }

  /**
   * Adds an offset commit, at most one per transaction. If it returns false, the transaction can
   * only be aborted.
   */
  async commitOffset(group: string, partition: Partition, offset: number): Promise<boolean> {
    const { transactionalId } = this.#options
    const identity = this.#identity!
    this.#open!.offsets = { group, partition, offset }
    const isAdded =
      this.#version === 2 ||
      (await this.#insist(() => this.client.addOffsets(transactionalId, identity, group)))
    return (
      isAdded &&
      (await this.#insist(() =>
        this.client.commitInTransaction(
          transactionalId,
          this.#version,
          identity,
          group,
          partition,
          offset,
        ),
      ))
    )
  }

  async end(wasAsked: 'commit' | 'abort'): Promise<Outcome> {
    const endAskedAtMs = this.#scene.world.nowMs
    const { transactionalId } = this.#options
    const identity = this.#identity!
    const open = this.#open!
    let outcome: Outcome | undefined
    let mayBeDone = false
    for (let tries = 0; tries < MAX_TRIES && outcome === undefined; tries++) {
      if (tries > 0) await this.#scene.pause(this.#random, PAUSE_MS)
      const response = await this.#scene.attempt(() =>
        this.client.end(transactionalId, this.#version, identity, wasAsked === 'commit'),
      )
      if (response?.errorCode === ErrorCode.NONE) {
        outcome = 'ok'
        if (this.#version === 2) this.#become(response)
      } else if (response !== undefined && NOT_ENDED.has(response.errorCode)) {
        outcome = mayBeDone ? 'info' : 'fail'
      } else mayBeDone = true
    }
    const isAllKnown = open.writes.every(({ isAcked }) => isAcked)
    if (outcome !== 'ok' || !isAllKnown) this.#forget()
    this.#record(open, outcome ?? 'info', identity, wasAsked, endAskedAtMs)
    return outcome ?? 'info'
  }

  /** Leaves the transaction open: its timeout or another producer ends it. */
  abandon(): void {
    const identity = this.#identity!
    const open = this.#open!
    this.#forget()
    this.#record(open, 'fail', identity, undefined, Number.POSITIVE_INFINITY)
  }

  #record(
    open: Open,
    outcome: Outcome,
    { producerId, producerEpoch }: ProducerIdentity,
    wasAsked: Transaction['wasAsked'],
    endAskedAtMs: number,
  ): void {
    const { name, transactionalId } = this.#options
    const { invokedAtMs, writes, reads, offsets } = open
    this.#open = undefined
    const identity = { transactionalId, producerId, producerEpoch }
    this.#scene.recorder.add(name, invokedAtMs, outcome, {
      action: 'transaction',
      ...identity,
      wasAsked,
      endAskedAtMs,
      writes,
      reads,
    })
    if (offsets === undefined || wasAsked === undefined) return
    const { group, partition, offset } = offsets
    const key = keyOf(partition)
    const commit = { action: 'commit', group, generation: -1, key, offset } as const
    const ofCommit = wasAsked === 'abort' ? 'fail' : outcome
    this.#scene.recorder.add(name, endAskedAtMs, ofCommit, commit)
  }

  async #add(partition: Partition): Promise<boolean> {
    const { added } = this.#open!
    const key = keyOf(partition)
    if (this.#version === 2 || added.has(key)) return true
    const { transactionalId } = this.#options
    const identity = this.#identity!
    const isAdded = await this.#insist(() =>
      this.client.addPartition(transactionalId, identity, partition),
    )
    if (isAdded) added.add(key)
    return isAdded
  }

  #produce(partition: Partition, batch: Buffer): Promise<boolean> {
    const { transactionalId } = this.#options
    return this.#insist(async () => {
      const copy = Buffer.from(batch)
      const response = await this.client.produceInTransaction(
        transactionalId,
        this.#version,
        partition,
        copy,
      )
      return response.errorCode
    })
  }

  /** Retries a request until its outcome is known. */
  async #insist(send: () => Promise<number>): Promise<boolean> {
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      if (tries > 0) await this.#scene.pause(this.#random, PAUSE_MS)
      const code = await this.#scene.attempt(send)
      if (code === ErrorCode.NONE) return true
      if (code !== undefined && !PASSING.has(code)) return false
    }
    return false
  }

  #become(identity: ProducerIdentity): void {
    this.#identity = identity
    this.#known = identity
    this.#nextSequences.clear()
  }

  #forget(): void {
    this.#identity = undefined
    if (this.#random.oneIn(2)) this.#known = undefined
  }

  #batch(values: readonly string[], baseSequence: number): Buffer {
    const padding = 'x'.repeat(this.#random.below(MAX_VALUE_BYTES))
    return buildBatch({
      records: values.map((value) => ({ key: null, value: Buffer.from(`${value} ${padding}`) })),
      timestampMs: this.#scene.wallMs,
      transactional: true,
      ...this.#identity!,
      baseSequence,
    })
  }
}
