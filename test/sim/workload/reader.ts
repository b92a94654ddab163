import { ErrorCode, type FetchResponsePartitionData } from '#protocol'
import { type Client, type Isolation, keyOf, type Partition } from '../client.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { readBatches } from './read-batches.ts'
import type { Scene } from './scene.ts'

const EARLIEST = -2
export const LATEST = -1

const TIMEOUT_MS = 60_000

/** A consumer with manual assignment that reads partitions from the beginning. */
export class Reader {
  readonly #scene: Scene
  readonly #name: string
  readonly #random: SeededRandom
  readonly #client: Client
  readonly #isolation: Isolation
  readonly #positions = new Map<string, number>()

  constructor(
    scene: Scene,
    random: SeededRandom,
    name: string,
    isolation: Isolation = 'uncommitted',
  ) {
    this.#scene = scene
    this.#name = name
    this.#isolation = isolation
    this.#random = random
    this.#client = scene.client(name, random)
  }

  async run(partitions: readonly Partition[]): Promise<void> {
    for (const partition of partitions) this.#seek(partition, 0)
    const usesSession = this.#isolation === 'uncommitted' && this.#random.oneIn(2)
    while (!this.#scene.isEnding) {
      if (usesSession) await this.#pollTogether(partitions)
      else for (const partition of partitions) await this.#poll(partition, 'run')
      await this.#scene.pause(this.#random, 60)
    }
  }

  /** Reads on from random offsets that it has passed before. */
  async runReplays(partitions: readonly Partition[]): Promise<void> {
    const furthest = new Map<Partition, number>()
    while (!this.#scene.isEnding) {
      const partition = this.#random.pick(partitions)
      const reached = Math.max(furthest.get(partition) ?? 0, this.#at(partition))
      furthest.set(partition, reached)
      if (this.#random.oneIn(2)) this.#seek(partition, this.#random.below(reached + 1))
      await this.#poll(partition, 'run')
      await this.#scene.pause(this.#random, 150)
    }
  }

  /** Reads a partition from the beginning to the end, within `TIMEOUT_MS`. */
  async readAll(partition: Partition): Promise<void> {
    const { world, recorder } = this.#scene
    const key = keyOf(partition)
    const startMs = world.nowMs
    const end = await this.#untilKnown(() => this.#bound(partition, 'latest'), startMs)
    const start = await this.#untilKnown(() => this.#bound(partition, 'earliest'), startMs)
    if (start !== undefined) this.#seek(partition, start)
    const isAtEnd = () => end !== undefined && (this.#positions.get(key) ?? 0) >= end
    while (!isAtEnd() && world.nowMs < startMs + TIMEOUT_MS) {
      const position = this.#at(partition)
      await this.#poll(partition, 'final')
      if (this.#at(partition) === position) await this.#scene.pause(this.#random, 200)
    }
    // The last poll has no records, and returns the final offsets.
    await this.#poll(partition, 'final')
    const tookMs = world.nowMs - startMs
    recorder.add(this.#name, startMs, 'ok', { action: 'drained', key, tookMs, isAtEnd: isAtEnd() })
  }

  async #untilKnown(
    send: () => Promise<number | undefined>,
    startMs: number,
  ): Promise<number | undefined> {
    while (this.#scene.world.nowMs < startMs + TIMEOUT_MS) {
      const response = await send()
      if (response !== undefined) return response
      await this.#scene.pause(this.#random, 200)
    }
    return undefined
  }

  async #pollTogether(partitions: readonly Partition[]): Promise<void> {
    const invokedAtMs = this.#scene.world.nowMs
    const asks = partitions.map((partition) => ({ offset: this.#at(partition), ...partition }))
    const maxWaitMs = this.#random.below(500)
    const responses = await this.#scene.attempt(() => this.#client.fetchInSession(asks, maxWaitMs))
    for (const partition of partitions) {
      const response = responses?.get(keyOf(partition))
      if (response !== undefined) await this.#took(partition, response, 'run', invokedAtMs)
    }
  }

  async #poll(partition: Partition, phase: 'run' | 'final'): Promise<void> {
    const invokedAtMs = this.#scene.world.nowMs
    const send = { offset: this.#at(partition), ...partition }
    const maxWaitMs = this.#random.below(phase === 'final' ? 5 : 500)
    const response = await this.#scene.attempt(() =>
      this.#client.fetch(send, maxWaitMs, this.#isolation),
    )
    if (response !== undefined) await this.#took(partition, response, phase, invokedAtMs)
  }

  async #took(
    partition: Partition,
    response: FetchResponsePartitionData,
    phase: 'run' | 'final',
    invokedAtMs: number,
  ): Promise<void> {
    const key = keyOf(partition)
    if (response.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      await this.#reset(partition, invokedAtMs)
    }
    if (response.errorCode !== ErrorCode.NONE) return
    const position = this.#at(partition)
    const { abortedTransactions } = response
    const { records, batches, nextPosition } = readBatches(
      response.records,
      position,
      abortedTransactions,
    )
    this.#positions.set(key, nextPosition)
    this.#scene.recorder.add(this.#name, invokedAtMs, 'ok', {
      action: 'poll',
      key,
      phase,
      assignment: 'manual',
      isolation: this.#isolation,
      position,
      records,
      batches,
      highWatermark: response.highWatermark,
      lastStableOffset: response.lastStableOffset,
      logStartOffset: response.logStartOffset,
    })
  }

  async #reset(partition: Partition, invokedAtMs: number): Promise<void> {
    const { trimmed, recorder } = this.#scene
    if (!trimmed.includes(partition)) {
      const fact = { key: keyOf(partition), position: this.#at(partition) }
      recorder.add(this.#name, invokedAtMs, 'ok', { action: 'outOfRange', ...fact })
    }
    const end = await this.#bound(partition, 'latest')
    const start = await this.#bound(partition, 'earliest')
    if (start === undefined || end === undefined) return
    this.#seek(partition, Math.min(Math.max(start, this.#at(partition)), end))
  }

  async #bound(partition: Partition, action: 'earliest' | 'latest'): Promise<number | undefined> {
    const invokedAtMs = this.#scene.world.nowMs
    const timestamp = action === 'earliest' ? EARLIEST : LATEST
    const response = await this.#scene.attempt(() => this.#client.listOffset(partition, timestamp))
    if (response === undefined || response.errorCode !== 0) return undefined
    const { offset } = response
    const key = keyOf(partition)
    this.#scene.recorder.add(this.#name, invokedAtMs, 'ok', { action, key, offset })
    return offset
  }

  #seek(partition: Partition, position: number): void {
    const key = keyOf(partition)
    const { recorder, world } = this.#scene
    this.#positions.set(key, position)
    recorder.add(this.#name, world.nowMs, 'ok', { action: 'seek', key, position })
  }

  #at(partition: Partition): number {
    return this.#positions.get(keyOf(partition)) ?? 0
  }

  async runLooks(partitions: readonly Partition[]): Promise<void> {
    while (!this.#scene.isEnding) {
      const action = this.#random.pick(['earliest', 'latest'] as const)
      await this.#bound(this.#random.pick(partitions), action)
      await this.#scene.pause(this.#random, 300)
    }
  }
}
