import { ErrorCode } from '#protocol'
import { buildBatch } from '../../../src/records/build.ts'
import type { SimBroker } from '../broker.ts'
import { keyOf, type Partition } from '../client.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { readBatches } from './read-batches.ts'
import type { Scene } from './scene.ts'

const TOPIC = 'idle'
const PARTITIONS = Array.from({ length: 24 }, (_, index) => ({ topic: TOPIC, index }))
const CONFIGS = [
  { name: 'cleanup.policy', value: 'compact,delete' },
  { name: 'retention.ms', value: '-1' },
  { name: 'segment.ms', value: '1' },
  { name: 'remote.storage.enable', value: 'false' },
]
const WAIT_MS = 2_000

/**
 * A topic in which little happens: now and then one partition gets a record, or loses its oldest. A
 * consumer has a fetch session with each broker, and must get the last record of each partition.
 */
export class IdleTopic {
  readonly #scene: Scene
  readonly #brokers: readonly SimBroker[]
  readonly #random: SeededRandom
  /** The offset after the last acknowledged record, and the consumer's position, by partition. */
  readonly #ends = new Map<string, number>()
  readonly #positions = new Map<string, number>()
  #isWriting = true

  constructor(scene: Scene, brokers: readonly SimBroker[]) {
    this.#scene = scene
    this.#brokers = brokers
    this.#random = scene.world.random.fork()
  }

  async prepare(): Promise<void> {
    const client = this.#scene.client('idle creator', this.#random)
    const create = () => client.createTopic(TOPIC, PARTITIONS.length, CONFIGS)
    while ((await this.#scene.attempt(create))?.errorCode !== ErrorCode.NONE) {
      await this.#scene.pause(this.#random, 100)
    }
  }

  /** Resolves once the scene is ending, and the consumer has everything. */
  async work(): Promise<void> {
    await Promise.all([this.#write(), ...this.#brokers.map((broker) => this.#read(broker))])
  }

  async #write(): Promise<void> {
    const [scene, random] = [this.#scene, this.#random]
    const client = scene.client('idle writer', random)
    while (!scene.isEnding) {
      const partition = random.pick(PARTITIONS.slice(0, random.between(1, PARTITIONS.length)))
      const key = keyOf(partition)
      const records = [{ key: Buffer.from('k'), value: Buffer.from('v') }]
      const batch = buildBatch({ records, timestampMs: scene.wallMs })
      const answer = await scene.attempt(() => client.produce(partition, -1, batch))
      if (answer?.errorCode === ErrorCode.NONE) this.#ends.set(key, answer.baseOffset + 1)
      const readUpTo = this.#positions.get(key) ?? 0
      if (random.oneIn(4)) await scene.attempt(() => client.deleteRecords(partition, readUpTo))
      await scene.pause(random, 1_500)
    }
    this.#isWriting = false
  }

  get #isDone(): boolean {
    const hasAll = [...this.#ends].every(([key, end]) => (this.#positions.get(key) ?? 0) >= end)
    return !this.#isWriting && hasAll
  }

  /** Begins another session only when the broker leads other partitions, or reports an error. */
  async #read(broker: SimBroker): Promise<void> {
    const scene = this.#scene
    const client = scene.client(`idle reader of ${broker.name}`, this.#random, broker.address)
    const led = () => PARTITIONS.filter((partition) => broker.replicaOf(partition)?.isLeader)
    const poll = async (partitions: readonly Partition[]) => {
      const asks = partitions.map((it) => ({ ...it, offset: this.#positions.get(keyOf(it)) ?? 0 }))
      const answers = await scene.attempt(() => client.fetchInSession(asks, WAIT_MS))
      for (const [key, { records }] of answers ?? []) {
        const position = this.#positions.get(key) ?? 0
        this.#positions.set(key, readBatches(records, position).nextPosition)
      }
      return answers !== undefined && [...answers.values()].every((it) => it.errorCode === 0)
    }
    while (!this.#isDone) {
      const partitions = led()
      const isSame = () => partitions.length > 0 && led().length === partitions.length
      while (!this.#isDone && isSame() && (await poll(partitions)));
      client.close()
      await scene.pause(this.#random, 1_000)
    }
  }
}
