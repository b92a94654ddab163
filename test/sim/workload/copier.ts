import { ErrorCode } from '#protocol'
import { keyOf, type Partition } from '../client.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { pollCommitted } from './poll-committed.ts'
import type { Scene } from './scene.ts'
import { TransactionalProducer } from './transactional-producer.ts'

export const COPIERS = 'copiers'

const TIMEOUT_MS = 5_000

/**
 * Copies each record of a partition exactly once: the copies and the committed offset are in the
 * same transaction.
 */
export class Copier {
  readonly #scene: Scene
  readonly #random: SeededRandom
  readonly #name: string
  readonly #source: Partition
  readonly #targets: readonly Partition[]
  readonly #producer: TransactionalProducer
  #count = 0

  constructor(
    scene: Scene,
    random: SeededRandom,
    name: string,
    source: Partition,
    targets: readonly Partition[],
  ) {
    this.#scene = scene
    this.#random = random
    this.#name = name
    this.#source = source
    this.#targets = targets
    this.#producer = new TransactionalProducer(scene, random, {
      name,
      // All copiers of a partition share the id, so that a new one fences its predecessor.
      transactionalId: `copies ${keyOf(source)}`,
      timeoutMs: TIMEOUT_MS,
    })
  }

  async run(): Promise<void> {
    while (!this.#scene.isEnding) {
      if (await this.#producer.introduce()) {
        const position = await this.#committed()
        if (position !== undefined) await this.#copyFrom(position)
      }
      await this.#scene.pause(this.#random, 3_000)
    }
  }

  /** Copies until an error occurs, or at random stops. */
  async #copyFrom(start: number): Promise<void> {
    let position = start
    while (!this.#scene.isEnding && this.#producer.isIntroduced && !this.#random.oneIn(20)) {
      const next = await this.#copyOnce(position)
      if (next === undefined) return
      position = next
      await this.#scene.pause(this.#random, 200)
    }
  }

  /** Returns the next position, or undefined if it is unknown. */
  async #copyOnce(position: number): Promise<number | undefined> {
    const producer = this.#producer
    const { client } = producer
    const seen = await pollCommitted(this.#scene, client, this.#name, this.#source, position)
    if (seen === undefined || seen.nextPosition === position) return position
    producer.begin()
    let isWhole = true
    for (const { offset, value } of seen.records) {
      producer.saw(keyOf(this.#source), value)
      const copy = `${this.#name}.${this.#count++}<${keyOf(this.#source)}@${offset}`
      isWhole = isWhole && (await producer.write(this.#random.pick(this.#targets), [copy]))
    }
    isWhole = isWhole && (await producer.commitOffset(COPIERS, this.#source, seen.nextPosition))
    if (this.#random.oneIn(15)) {
      producer.abandon()
      return undefined
    }
    const wanted = isWhole && !this.#random.oneIn(6) ? 'commit' : 'abort'
    const outcome = await producer.end(wanted)
    return outcome === 'ok' && wanted === 'commit' ? seen.nextPosition : undefined
  }

  async #committed(): Promise<number | undefined> {
    const { client } = this.#producer
    await this.#scene.attempt(() => client.findCoordinator(COPIERS))
    const invokedAtMs = this.#scene.world.nowMs
    const response = await this.#scene.attempt(() => client.committed(COPIERS, this.#source))
    if (response?.errorCode !== ErrorCode.NONE) return undefined
    const { offset } = response
    const action = {
      action: 'committed',
      group: COPIERS,
      key: keyOf(this.#source),
      offset,
    } as const
    this.#scene.recorder.add(this.#name, invokedAtMs, 'ok', action)
    return Math.max(0, offset)
  }
}
