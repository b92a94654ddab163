import { ErrorCode } from '#protocol'
import { type Client, keyOf } from '../client.ts'
import type { Outcome } from '../history.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { LATEST } from './reader.ts'
import type { Scene } from './scene.ts'

const TOPICS = ['passing-a', 'passing-b', 'passing-c']

/** Creates, describes and deletes topics, and deletes records. */
export class Admin {
  readonly #scene: Scene
  readonly #name: string
  readonly #random: SeededRandom
  readonly #client: Client

  constructor(scene: Scene, random: SeededRandom, name: string) {
    this.#scene = scene
    this.#name = name
    this.#random = random
    this.#client = scene.client(name, random)
  }

  async run(): Promise<void> {
    while (!this.#scene.isEnding) {
      const topic = this.#random.pick(TOPICS)
      const kind = this.#random.below(5)
      if (kind === 0) await this.#create(topic)
      else if (kind === 1) await this.#delete(topic)
      else if (kind === 2) await this.#deleteRecords()
      else await this.#see(topic)
      await this.#scene.pause(this.#random, 300)
    }
  }

  async lookAtAll(): Promise<void> {
    for (const topic of TOPICS) await this.#see(topic)
  }

  async #create(topic: string): Promise<void> {
    const invokedAtMs = this.#scene.world.nowMs
    const count = this.#random.between(1, 3)
    const response = await this.#scene.attempt(() => this.#client.createTopic(topic, count))
    const outcome = outcomeOf(response?.errorCode, ErrorCode.TOPIC_ALREADY_EXISTS)
    const topicId = outcome === 'ok' ? response?.topicId : undefined
    this.#scene.recorder.add(this.#name, invokedAtMs, outcome, {
      action: 'createTopic',
      topic,
      topicId,
    })
  }

  async #delete(topic: string): Promise<void> {
    const invokedAtMs = this.#scene.world.nowMs
    const code = await this.#scene.attempt(() => this.#client.deleteTopic(topic))
    const outcome = outcomeOf(code, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    const action = { action: 'deleteTopic', topic, topicId: undefined } as const
    this.#scene.recorder.add(this.#name, invokedAtMs, outcome, action)
  }

  async #see(topic: string): Promise<void> {
    const invokedAtMs = this.#scene.world.nowMs
    const response = await this.#scene.attempt(() => this.#client.metadata([topic]))
    const [seen] = response?.topics ?? []
    const isKnown = seen?.errorCode === ErrorCode.NONE
    if (!isKnown && seen?.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return
    const topicId = isKnown ? seen.topicId : undefined
    this.#scene.recorder.add(this.#name, invokedAtMs, 'ok', { action: 'seeTopic', topic, topicId })
  }

  async #deleteRecords(): Promise<void> {
    const partition = this.#random.pick(this.#scene.trimmed)
    const end = await this.#scene.attempt(() => this.#client.listOffset(partition, LATEST))
    if (end === undefined || end.errorCode !== ErrorCode.NONE || end.offset < 1) return
    const offset = this.#random.below(end.offset + 1)
    const invokedAtMs = this.#scene.world.nowMs
    const response = await this.#scene.attempt(() => this.#client.deleteRecords(partition, offset))
    const outcome = outcomeOf(response?.errorCode, ErrorCode.OFFSET_OUT_OF_RANGE)
    const beforeOffset = outcome === 'ok' ? (response?.lowWatermark ?? offset) : offset
    const key = keyOf(partition)
    this.#scene.recorder.add(this.#name, invokedAtMs, outcome, {
      action: 'deleteRecords',
      key,
      beforeOffset,
    })
  }
}

function outcomeOf(code: number | undefined, refusal: number): Outcome {
  if (code === ErrorCode.NONE) return 'ok'
  return code === refusal ? 'fail' : 'info'
}
