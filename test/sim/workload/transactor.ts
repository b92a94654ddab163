import { ErrorCode } from '#protocol'
import { keyOf, type Partition } from '../client.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { pollCommitted } from './poll-committed.ts'
import type { Scene } from './scene.ts'
import { TransactionalProducer } from './transactional-producer.ts'

const TIMEOUT_MS = 3_000
const MAX_WRITES = 4
const MAX_RECORDS = 3

/**
 * Writes to several partitions in each transaction, reads in between, and then ends the
 * transaction, abandons it, or exceeds its timeout.
 */
export class Transactor {
  readonly #scene: Scene
  readonly #random: SeededRandom
  readonly #name: string
  readonly #partitions: readonly Partition[]
  readonly #producer: TransactionalProducer
  #count = 0

  constructor(
    scene: Scene,
    random: SeededRandom,
    name: string,
    transactionalId: string,
    partitions: readonly Partition[],
  ) {
    this.#scene = scene
    this.#random = random
    this.#name = name
    this.#partitions = partitions
    this.#producer = new TransactionalProducer(scene, random, {
      name,
      transactionalId,
      timeoutMs: TIMEOUT_MS,
    })
  }

  /**
   * `isRude` is for producers that share a transactional id: they fence each other, and pause now
   * and then.
   */
  async run(isRude: boolean): Promise<void> {
    while (!this.#scene.isEnding) {
      if (isRude && this.#random.oneIn(8)) await this.#scene.pause(this.#random, 4_000)
      if (this.#producer.isIntroduced || (await this.#producer.introduce())) await this.#transact()
      await this.#scene.pause(this.#random, 150)
    }
  }

  /** Abandons a transaction for good: only its timeout ends it. */
  async desert(): Promise<void> {
    if (!(await this.#producer.introduce())) return
    this.#producer.begin()
    await this.#producer.write(this.#random.pick(this.#partitions), this.#values())
    this.#producer.abandon()
  }

  async #transact(): Promise<void> {
    const producer = this.#producer
    producer.begin()
    const count = this.#random.between(1, MAX_WRITES)
    let isWhole = true
    for (let writes = 0; writes < count && isWhole; writes++) {
      if (this.#random.oneIn(3)) await this.#look(this.#random.pick(this.#scene.partitions))
      isWhole = await producer.write(this.#random.pick(this.#partitions), this.#values())
    }
    if (this.#random.oneIn(15)) return producer.abandon()
    if (this.#random.oneIn(15)) await this.#scene.pause(this.#random, 2 * TIMEOUT_MS)
    await producer.end(isWhole && !this.#random.oneIn(4) ? 'commit' : 'abort')
  }

  #values(): string[] {
    const count = this.#random.between(1, MAX_RECORDS)
    return Array.from({ length: count }, () => `${this.#name}.${this.#count++}`)
  }

  /** Reads with read_committed near the end of a partition. */
  async #look(partition: Partition): Promise<void> {
    const { client } = this.#producer
    const end = await this.#scene.attempt(() => client.listOffset(partition, -1))
    if (end?.errorCode !== ErrorCode.NONE) return
    const position = Math.max(0, end.offset - this.#random.between(1, 20))
    const seen = await pollCommitted(this.#scene, client, this.#name, partition, position)
    for (const { value } of seen?.records ?? []) this.#producer.saw(keyOf(partition), value)
  }
}
