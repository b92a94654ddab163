import { ErrorCode, type ProduceResponsePartitionProduceResponse } from '#protocol'
import { type BatchToBuild, buildBatch } from '../../../src/records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../src/records/codecs/codec.ts'
import { recompress } from '../../../src/records/decompress.ts'
import { conflictIn, expectedOffsetHeader } from '../../../src/records/expected-offset.ts'
import { partitionOfKey } from '../../../src/records/key-partition.ts'
import { keyOf, type Partition } from '../client.ts'
import type { Outcome } from '../history.ts'
import type { SeededRandom } from '../seeded-random.ts'
import type { ProducerIdentity, TransactionClient } from '../transaction-client.ts'
import type { Scene } from './scene.ts'

const GZIP = 1
const COUNTERS = ['a', 'b', 'c', 'd', 'e']
const TRANSACTION_TIMEOUT_MS = 2_000
const LAST_READ_TRIES = 100

type Kind = 'plain' | 'idempotent' | 'transactional'

interface Counter {
  readonly name: string
  readonly partition: Partition
}

interface Write {
  readonly counter: Counter
  readonly value: string
  /** Undefined for a write without a condition. */
  readonly expectedOffset: number | undefined
}

type Result = readonly [outcome: Outcome, offset: number]

/** Reads a counter, and appends to it on the condition that nobody else has. */
export class Raiser {
  readonly #scene: Scene
  readonly #random: SeededRandom
  readonly #name: string
  readonly #client: TransactionClient
  readonly #topics: Readonly<Record<string, number>>
  readonly #counters: readonly Counter[]
  #identity: ProducerIdentity | undefined
  readonly #sequences = new Map<string, number>()
  #count = 0

  constructor(scene: Scene, random: SeededRandom, name: string, topics: Record<string, number>) {
    this.#scene = scene
    this.#random = random
    this.#name = name
    this.#client = scene.transactionClient(name, random)
    this.#topics = topics
    this.#counters = this.#placed(COUNTERS)
  }

  #placed(names: readonly string[]): Counter[] {
    return Object.entries(this.#topics).flatMap(([topic, count]) =>
      names.map((name) => {
        const index = partitionOfKey(Buffer.from(name), 0, name.length, count)
        return { name, partition: { topic, index } }
      }),
    )
  }

  async run(kind: Kind): Promise<void> {
    const scene = this.#scene
    while (!scene.isEnding) {
      await scene.pause(this.#random, 40)
      if (kind !== 'plain' && this.#identity === undefined) await this.#introduce(kind)
      if (kind !== 'plain' && this.#identity === undefined) continue
      const counter = this.#random.pick(this.#counters)
      // A guess is wrong unless the key is new, and must be refused while the index is built, too.
      const expectedOffset = (await this.#read(counter)) ?? -1
      await scene.pause(this.#random, 20)
      const write = { counter, value: `${this.#name}.${this.#count++}`, expectedOffset }
      const invokedAtMs = scene.world.nowMs
      const isTransactional = kind === 'transactional'
      const [outcome, offset] = await (isTransactional ? this.#transact(write) : this.#send(write))
      const place = { key: keyOf(counter.partition), counter: counter.name }
      const facts = { value: write.value, expectedOffset, offset, isTransactional, ...place }
      scene.recorder.add(this.#name, invokedAtMs, outcome, { action: 'raise', ...facts })
    }
  }

  /** Writes other keys without conditions, so that segments and runs fill up. */
  async makeNoise(): Promise<void> {
    const scene = this.#scene
    const others = this.#placed(Array.from({ length: 50 }, (_, index) => `other-${index}`))
    while (!scene.isEnding) {
      await scene.pause(this.#random, 30)
      const counter = this.#random.pick(others)
      const value = `${this.#name}.${this.#count++}`
      const invokedAtMs = scene.world.nowMs
      const [outcome, baseOffset] = await this.#send({ counter, value, expectedOffset: undefined })
      if (!scene.partitions.some((each) => keyOf(each) === keyOf(counter.partition))) continue
      const send = { key: keyOf(counter.partition), acks: -1, values: [value], baseOffset } as const
      scene.recorder.add(this.#name, invokedAtMs, outcome, { action: 'send', ...send })
    }
  }

  /** Throws unless every index answers in the end. */
  async readAll(): Promise<void> {
    for (const counter of this.#counters) {
      for (let tries = 0; (await this.#read(counter)) === undefined; tries++) {
        if (tries === LAST_READ_TRIES) throw new Error(`${keyOf(counter.partition)} has no index`)
        await this.#scene.pause(this.#random, 200)
      }
    }
  }

  /** Resolves to the offset to expect; undefined if the read has failed. */
  async #read({ name, partition }: Counter): Promise<number | undefined> {
    const invokedAtMs = this.#scene.world.nowMs
    const response = await this.#scene.attempt(() => this.#client.readKey(partition, name))
    if (response?.errorCode !== ErrorCode.NONE) return undefined
    const [record] = response.records
    const latest = record && { offset: record.offset, value: `${record.value}`.split(' ')[0]! }
    const read = { action: 'readKey', key: keyOf(partition), counter: name, latest } as const
    this.#scene.recorder.add(this.#name, invokedAtMs, 'ok', read)
    return response.expectedOffset
  }

  async #introduce(kind: Kind): Promise<void> {
    const client = this.#client
    const response = await this.#scene.attempt(async () => {
      if (kind === 'idempotent') return client.initProducerId()
      await client.findTransactionCoordinator(this.#name)
      return client.takeOver(this.#name, TRANSACTION_TIMEOUT_MS, undefined)
    })
    this.#become(response?.errorCode === ErrorCode.NONE ? response : undefined)
  }

  #become(identity: ProducerIdentity | undefined): void {
    this.#identity = identity
    this.#sequences.clear()
  }

  /** An idempotent producer retries until it knows the outcome. */
  async #send(write: Write): Promise<Result> {
    const { partition } = write.counter
    const key = keyOf(partition)
    const baseSequence = this.#sequences.get(key) ?? 0
    const batch = this.#batch(write, this.#identity && { ...this.#identity, baseSequence })
    for (let isRetry = false; ; isRetry = true) {
      const send = () => this.#client.produce(partition, -1, Buffer.from(batch))
      const response = await this.#scene.attempt(send)
      if (response?.errorCode === ErrorCode.NONE) {
        this.#sequences.set(key, baseSequence + 1)
        return ['ok', response.baseOffset]
      }
      if (response?.errorCode === ErrorCode.INVALID_RECORD) {
        if (!isRetry) return ['fail', -1]
        // The first attempt may yet arrive, and succeed if a transaction has aborted by then.
        this.#become(undefined)
        return [isOvertaken(response) ? 'fail' : 'info', -1]
      }
      const isOfTime = response?.errorCode === ErrorCode.INVALID_TIMESTAMP
      if (this.#identity === undefined || this.#scene.isEnding || isOfTime) {
        this.#become(undefined)
        return ['info', -1]
      }
      await this.#scene.pause(this.#random, 200)
    }
  }

  /** A transaction that is not committed here is aborted by the next `#introduce`, or times out. */
  async #transact(write: Write): Promise<Result> {
    const client = this.#client
    const identity = this.#identity!
    const batch = this.#batch(write, { ...identity, baseSequence: 0, transactional: true })
    this.#become(undefined)
    const produced = await this.#scene.attempt(() =>
      client.produceInTransaction(this.#name, 2, write.counter.partition, batch),
    )
    if (produced?.errorCode !== ErrorCode.NONE) return ['fail', -1]
    await this.#scene.pause(this.#random, 200)
    const commits = !this.#random.oneIn(3)
    const ended = await this.#scene.attempt(() => client.end(this.#name, 2, identity, commits))
    if (ended?.errorCode === ErrorCode.NONE) this.#become(ended)
    if (!commits) return ['fail', -1]
    return ended?.errorCode === ErrorCode.NONE ? ['ok', produced.baseOffset] : ['info', -1]
  }

  #batch({ counter, value, expectedOffset }: Write, producer: Partial<BatchToBuild> = {}): Buffer {
    const record = {
      key: Buffer.from(counter.name),
      value: Buffer.from(`${value} ${'x'.repeat(this.#random.below(200))}`),
      headers: expectedOffset === undefined ? [] : [expectedOffsetHeader(expectedOffset)],
    }
    const batch = buildBatch({ ...producer, records: [record], timestampMs: this.#scene.wallMs })
    const limits = DEFAULT_DECOMPRESSION_LIMITS
    return this.#random.oneIn(4) ? recompress(batch, GZIP, 1, limits) : batch
  }
}

function isOvertaken({ errorMessage }: ProduceResponsePartitionProduceResponse): boolean {
  return conflictIn(errorMessage ?? '')?.currentOffset !== undefined
}
