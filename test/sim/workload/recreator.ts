import { ErrorCode } from '#protocol'
import { buildBatch } from '../../../src/records/build.ts'
import { BY_ID, type Client, type Partition } from '../client.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { readBatches } from './read-batches.ts'
import type { Scene } from './scene.ts'

const TOPIC = 'recreated'
const MAX_RECORDS = 30

/**
 * Creates a topic, fills and reads it, deletes it, and starts again with the same name. The run
 * fails if a topic has a record of an earlier one, or misses an acknowledged record.
 */
export class Recreator {
  readonly #scene: Scene
  readonly #random: SeededRandom
  readonly #client: Client

  constructor(scene: Scene, random: SeededRandom) {
    this.#scene = scene
    this.#random = random
    this.#client = scene.client('recreator', random)
  }

  async run(): Promise<void> {
    // A late request that names the topic would rightly reach its successor.
    if (this.#client.highestVersion('Produce') < BY_ID) return
    while (!this.#scene.isEnding) {
      const topicId = await this.#untilKnown(async () => {
        await this.#client.createTopic(TOPIC, 1)
        return this.#client.topicId(TOPIC)
      })
      const partition = { topic: TOPIC, index: 0, topicId }
      await this.#verify(partition, await this.#fill(partition))
      await this.#untilKnown(async () => {
        const code = await this.#client.deleteTopicId(topicId)
        return code === ErrorCode.NONE || code === ErrorCode.UNKNOWN_TOPIC_ID || undefined
      })
    }
  }

  /** Returns the acknowledged values by offset. */
  async #fill(partition: Partition): Promise<Map<number, string>> {
    const acked = new Map<number, string>()
    const count = this.#random.between(1, MAX_RECORDS)
    for (let number = 0; number < count; number++) {
      const value = `${partition.topicId}:${number}`
      const records = [{ key: null, value: Buffer.from(value) }]
      const batch = buildBatch({ records, timestampMs: this.#scene.wallMs })
      const response = await this.#scene.attempt(() => this.#client.produce(partition, -1, batch))
      if (response?.errorCode === ErrorCode.NONE) acked.set(response.baseOffset, value)
      await this.#scene.pause(this.#random, 100)
    }
    return acked
  }

  async #verify(partition: Partition, acked: ReadonlyMap<number, string>): Promise<void> {
    const end = Math.max(-1, ...acked.keys()) + 1
    for (let offset = 0; offset < end;) {
      const { records, nextPosition } = await this.#untilKnown(async () => {
        const response = await this.#client.fetch({ ...partition, offset }, 100)
        if (response.errorCode !== ErrorCode.NONE) return undefined
        const read = readBatches(response.records, offset)
        return read.nextPosition > offset ? read : undefined
      })
      for (const { offset: at, value } of records) {
        const isOwn = value.startsWith(String(partition.topicId))
        if (isOwn && (acked.get(at) ?? value) === value) continue
        const promise = isOwn ? 'nothing-lost' : 'no-records-of-deleted-topics'
        this.#scene.world.fail(new Error(`${promise}: ${partition.topicId} has ${value} at ${at}`))
      }
      offset = nextPosition
    }
  }

  async #untilKnown<T>(send: () => Promise<T | undefined>): Promise<T> {
    for (;;) {
      const response = await this.#scene.attempt(send)
      if (response !== undefined) return response
      await this.#scene.pause(this.#random, 200)
    }
  }
}
