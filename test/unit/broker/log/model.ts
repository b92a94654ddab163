import { expect } from 'vitest'
import type { Log } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { Random } from '../../../../src/env/env.ts'
import { leaderEpochOf, maxTimestampOf } from '../../../../src/records/batch.ts'
import type { SimulatedDisk } from '../../../sim/disk.ts'
import {
  batchesIn,
  batchOf,
  readAll,
  type StoredBatch,
  type TestEnv,
  TOPIC_ID,
  topicConfig,
  turn,
} from './harness.ts'

/**
 * A log together with a simple model of it: the list of accepted batches. After any restart the log
 * must have the batches from the start of this list, including at least those that were durable.
 */
export class LogUnderTest {
  readonly env: TestEnv<SimulatedDisk>
  readonly #random: Random
  readonly #config
  readonly #policy: 'sync' | 'os'
  logs!: LogManager
  log!: Log
  /** All accepted batches except truncated ones, in order. */
  batches: StoredBatch[] = []
  /** Highest log start offset that was confirmed to a caller. */
  startOffset = 0
  /** Highest log start offset that was requested. */
  askedStartOffset = 0
  epoch = 0
  #sequence = 0
  #counter = 0

  constructor(
    env: TestEnv<SimulatedDisk>,
    random: Random,
    overrides: Record<string, string>,
    policy: 'sync' | 'os',
  ) {
    this.env = env
    this.#random = random
    this.#config = topicConfig(overrides)
    this.#policy = policy
  }

  async start(): Promise<void> {
    this.logs = await LogManager.open({
      env: this.env,
      config: BrokerConfig.of({ 'log.initial.task.delay.ms': '1000000000' }),
      directories: ['/data'],
      nodeId: 1,
    })
    this.log = await this.logs.create('t', 0, TOPIC_ID, {
      config: () => this.#config,
      flushPolicy: () => this.#policy,
      onProgress: () => undefined,
    })
  }

  cutPower(): void {
    this.env.disk.cutPower()
    this.env.clock.kill()
  }

  killProcess(): void {
    this.env.disk.killProcess()
    this.env.clock.kill()
  }

  get endOffset(): number {
    return (this.batches.at(-1)?.lastOffset ?? this.startOffset - 1) + 1
  }

  append(): void {
    const count = 1 + this.#random.below(4)
    const size = this.#random.below(15) === 0 ? 70_000 : [5, 40, 300, 3_000][this.#random.below(4)]!
    const values = Array.from({ length: count }, () => `${this.#counter++}:${'x'.repeat(size)}`)
    const idempotent = this.#random.below(2) === 0
    const batch = batchOf(values, {
      // In random order, so that any batch can have the largest timestamp of its segment.
      timestampMs: this.env.clock.now() - this.#random.below(1_000_000),
      ...(idempotent && { producerId: 9, producerEpoch: 0, baseSequence: this.#sequence }),
    })
    const result = this.log.append(batch, 'client', this.epoch)
    expect(result.errorCode).toBe(0)
    expect(result.baseOffset).toBe(this.endOffset)
    if (idempotent) this.#sequence += count
    this.batches.push(...batchesIn([Buffer.from(batch)]))
  }

  async step(): Promise<void> {
    const choice = this.#random.below(20)
    if (choice < 10) this.append()
    else if (choice < 14) await turn()
    else if (choice === 14) await this.log.flush()
    else if (choice === 15) await this.logs.checkpoint()
    else if (choice === 16) this.epoch++
    else if (choice === 17) await this.#advanceStart()
    else if (choice === 18) await this.#retain()
    else await this.#checkRead()
    this.checkOrder()
  }

  checkOrder(): void {
    const { logStartOffset, recoveryPoint, writtenOffset, logEndOffset } = this.log
    const offsets = [logStartOffset, recoveryPoint, writtenOffset, logEndOffset]
    const isRising = offsets.every((offset, at) => at === 0 || offset >= offsets[at - 1]!)
    if (isRising && logEndOffset === this.endOffset) return
    throw new Error(`start, recovery point, written, end: ${offsets}, and not ${this.endOffset}`)
  }

  async #advanceStart(): Promise<void> {
    const offset = this.startOffset + this.#random.below(this.endOffset - this.startOffset + 1)
    if (this.#random.below(3) > 0) return
    this.askedStartOffset = Math.max(this.askedStartOffset, offset)
    await this.log.advanceLogStart(offset)
    this.#noteStart()
  }

  async #retain(): Promise<void> {
    this.askedStartOffset = Math.max(this.askedStartOffset, this.endOffset)
    await this.log.applyRetention(this.env.clock.now())
    this.#noteStart()
  }

  #noteStart(): void {
    expect(this.log.logStartOffset).toBeGreaterThanOrEqual(this.startOffset)
    expect(this.log.logStartOffset).toBeLessThanOrEqual(this.askedStartOffset)
    this.startOffset = this.log.logStartOffset
  }

  async #checkRead(): Promise<void> {
    const { logStartOffset, writtenOffset } = this.log
    if (logStartOffset >= writtenOffset) return
    const offset = logStartOffset + this.#random.below(writtenOffset - logStartOffset)
    const maxBytes = this.#random.below(20_000)
    const slice = await this.log.read(offset, maxBytes, writtenOffset, true)
    const found = batchesIn(slice.chunks)
    const first = this.batches.findIndex(({ lastOffset }) => lastOffset >= offset)
    this.#expectSame(found, this.batches.slice(first, first + found.length))
    expect(found.length).toBeGreaterThan(0)
    if (found.length > 1) expect(slice.sizeBytes).toBeLessThanOrEqual(maxBytes)
  }

  #expectSame(found: readonly StoredBatch[], expected: readonly StoredBatch[]): void {
    expect(found.map(({ baseOffset }) => baseOffset)).toEqual(
      expected.map(({ baseOffset }) => baseOffset),
    )
    const changed = found.filter(({ bytes }, index) => !bytes.equals(expected[index]!.bytes))
    expect(changed).toEqual([])
  }

  /** Compares the log with the model after a restart. Records below `durable` must be there. */
  async checkRecovered(durable: number): Promise<void> {
    const { log } = this
    expect(log.logEndOffset).toBeGreaterThanOrEqual(durable)
    expect(log.logStartOffset).toBeGreaterThanOrEqual(this.startOffset)
    expect(log.logStartOffset).toBeLessThanOrEqual(
      Math.max(this.startOffset, this.askedStartOffset),
    )
    expect(log.durableOffset).toBe(log.logEndOffset)
    this.startOffset = log.logStartOffset
    this.askedStartOffset = Math.max(this.askedStartOffset, this.startOffset)
    this.batches = this.batches.filter(({ lastOffset }) => lastOffset < log.logEndOffset)
    expect(log.logEndOffset).toBe(Math.max(this.endOffset, this.startOffset))
    const visible = this.batches.filter(({ lastOffset }) => lastOffset >= this.startOffset)
    this.#expectSame(await readAll(log, 50_000), visible)
    this.#checkEpochs(visible)
    await this.#checkTimes(visible)
    this.#checkProducer()
    this.checkOrder()
  }

  /** Checks lookups by timestamp. All records of a batch have the same timestamp. */
  async #checkTimes(visible: readonly StoredBatch[]): Promise<void> {
    const { log } = this
    const times = visible.map(({ bytes }) => maxTimestampOf(bytes, 0))
    const max = await log.lookups.offsetOfMaxTimestamp(log.logEndOffset)
    expect(max?.timestampMs).toBe(times.length === 0 ? undefined : Math.max(...times))
    for (let round = 0; round < 5; round++) {
      const wanted = this.env.clock.now() - this.#random.below(1_000_000)
      const expected = visible[times.findIndex((time) => time >= wanted)]
      const found = await log.lookups.offsetForTimestamp(wanted, log.logEndOffset)
      const offset = expected && Math.max(expected.baseOffset, log.logStartOffset)
      expect(found?.offset).toBe(offset)
    }
  }

  #checkEpochs(visible: readonly StoredBatch[]): void {
    for (const { baseOffset, bytes } of visible) {
      if (baseOffset < this.startOffset) continue
      expect(this.log.epochAt(baseOffset)).toBe(leaderEpochOf(bytes, 0))
    }
  }

  /**
   * Checks the sequence of the producer, and continues after its last surviving batch, as a client
   * would after retries.
   */
  #checkProducer(): void {
    const mine = this.batches.filter(({ bytes }) => bytes.readInt32BE(47) === 9)
    const last = mine.at(-1)
    if (last === undefined) {
      this.#sequence = 0
      return
    }
    const base = last.bytes.readInt32BE(53)
    this.#sequence = base + last.lastOffset - last.baseOffset + 1
    const [known] = this.log.producers()
    expect(known?.lastSequence).toBe(this.#sequence - 1)
    const retry = Buffer.from(last.bytes)
    retry.fill(0, 0, 8)
    const result = this.log.append(retry, 'client', this.epoch)
    expect(result).toMatchObject({ duplicate: true, baseOffset: last.baseOffset })
  }
}
