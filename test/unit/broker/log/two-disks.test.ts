import { expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import type { Log } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import {
  batchesIn,
  batchOf,
  readAll,
  type StoredBatch,
  testEnv,
  topicConfig,
  turn,
} from './harness.ts'

const DIRECTORIES = ['/a', '/b']
const TOPICS = ['t', 'u', 'v']
const SETTINGS = topicConfig({ 'segment.bytes': '3000', 'file.delete.delay.ms': '0' })

/** A partition, and what its log must contain. */
class Expected {
  readonly topic: string
  readonly topicId: string
  /** Set when `isCreated` is. */
  log!: Log
  epoch = 0
  /** Accepted batches that were not truncated. */
  batches: StoredBatch[] = []
  /** The log starts at one of these offsets or between them: deleted for certain, and asked for. */
  start = { least: 0, most: 0 }
  /** Offset of a truncation that has begun. */
  cutAt = Number.POSITIVE_INFINITY
  isCreated = false

  constructor(topic: string, topicId: string) {
    this.topic = topic
    this.topicId = topicId
  }

  /** Below this offset, records survive any crash. */
  get durableOffset(): number {
    return this.isCreated ? Math.min(this.log.recoveryPoint, this.cutAt) : 0
  }

  get endOffset(): number {
    return (this.batches.at(-1)?.lastOffset ?? -1) + 1
  }
}

/** Brokers that use the same two disks one after the other. */
class TwoDisks {
  readonly #random: SeededRandom
  readonly #env
  readonly #partitions = new Map<string, Expected>()
  #logs!: LogManager
  #counter = 0
  /** Ends the injected lack of space, if there is one. */
  #free: () => void = () => undefined

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
    this.#env = testEnv(new SimulatedDisk({ seed }))
    for (const topic of TOPICS) this.#renew(topic)
  }

  #renew(topic: string): Expected {
    const partition = new Expected(topic, `${++this.#counter}`.padStart(22, 'A'))
    this.#partitions.set(topic, partition)
    return partition
  }

  async start(): Promise<void> {
    this.#logs = await LogManager.open({
      env: this.#env,
      config: BrokerConfig.of({ 'log.segment.delete.delay.ms': '0' }),
      directories: DIRECTORIES,
      nodeId: 1,
    })
    for (const partition of this.#partitions.values()) await this.#open(partition)
    await this.#logs.allHaveOwners()
  }

  async #open(partition: Expected): Promise<void> {
    partition.log = await this.#logs.create(partition.topic, 0, partition.topicId, {
      config: () => SETTINGS,
      flushPolicy: () => 'sync',
      onProgress: () => undefined,
      onMoved: (log) => {
        partition.log = log
      },
    })
    partition.isCreated = true
  }

  /** Uses the partitions for a while. The machine may halt in the middle of any disk operation. */
  async use(): Promise<void> {
    const { disk } = this.#env
    if (this.#random.oneIn(2)) disk.haltAfter(this.#random.below(400))
    try {
      for (let count = 0; count < 60; count++) await this.#step()
      this.#makeRoom()
      if (this.#random.oneIn(4)) await this.#succeeds(this.#logs.close())
    } catch (error) {
      if (!disk.isHalted) throw error
    }
  }

  async #step(): Promise<void> {
    const topic = this.#random.pick(TOPICS)
    const partition = this.#partitions.get(topic)!
    const choice = this.#random.below(30)
    if (choice < 14) this.#append(partition)
    else if (choice < 20) await this.#wait()
    else if (choice < 22) await this.#move(partition)
    else if (choice < 24) await this.#truncate(partition)
    else if (choice < 26) await this.#deleteRecords(partition)
    else if (choice < 27) await this.#recreate(partition)
    else if (choice < 28) this.#fillUp()
    else await this.#succeeds(this.#logs.checkpoint())
  }

  async #wait(): Promise<void> {
    await turn()
    this.#env.clock.advance(10)
  }

  #append(partition: Expected): void {
    const { log, epoch } = partition
    const batch = batchOf([`${++this.#counter}`, 'x'.repeat(this.#random.below(900))])
    const { errorCode, baseOffset } = log.append(batch, 'client', epoch)
    if (errorCode !== ErrorCode.NONE) return
    expect(baseOffset).toBe(Math.max(partition.endOffset, log.logStartOffset))
    partition.batches.push(...batchesIn([Buffer.from(batch)]))
  }

  /** Begins to move the log, which goes on during the next steps. */
  async #move({ log }: Expected): Promise<void> {
    const directory = this.#random.pick(this.#logs.directories)
    await this.#succeeds(this.#logs.moves.begin(log, directory))
  }

  /** Truncates to the start of a batch, as followers do. */
  async #truncate(partition: Expected): Promise<void> {
    const { log, batches } = partition
    const remaining = batches.filter(({ baseOffset }) => baseOffset >= log.logStartOffset)
    if (!log.isOpen || remaining.length === 0) return
    const offset = this.#random.pick(remaining).baseOffset
    const durable = Math.min(offset, log.recoveryPoint)
    partition.cutAt = offset
    const isCut = await this.#succeeds(log.truncateTo(offset))
    partition.cutAt = Number.POSITIVE_INFINITY
    if (!isCut) return
    // Batches that a full disk did not take are lost, too.
    const { logStartOffset, logEndOffset } = log
    expect(logEndOffset).toBeGreaterThanOrEqual(durable)
    expect(logEndOffset).toBeLessThanOrEqual(offset)
    partition.batches = batches.filter(({ lastOffset }) => lastOffset < logEndOffset)
    partition.start = { least: logStartOffset, most: logStartOffset }
    partition.epoch++
  }

  async #deleteRecords(partition: Expected): Promise<void> {
    const { start, log } = partition
    const offset = this.#random.between(log.logStartOffset, log.logEndOffset)
    start.most = Math.max(start.most, offset)
    const deletion = async () => {
      while (partition.log.logStartOffset < offset) await partition.log.advanceLogStart(offset)
    }
    if (await this.#succeeds(deletion())) start.least = Math.max(start.least, offset)
  }

  async #recreate({ topic, log }: Expected): Promise<void> {
    const partition = this.#renew(topic)
    await this.#succeeds(this.#logs.delete(log))
    while (!(await this.#succeeds(this.#open(partition)))) this.#makeRoom()
  }

  /**
   * Lets time pass until the work is done. Returns false if a full disk or a move prevented it.
   * Rejects if the machine halts.
   */
  async #succeeds(work: Promise<void>): Promise<boolean> {
    let result: boolean | undefined
    const noteFailure = (error: unknown) => {
      if (!(error instanceof KafkaError)) throw error
      result = false
    }
    const done = work.then(() => {
      result = true
    }, noteFailure)
    for (let rounds = 0; result === undefined; rounds++) {
      await Promise.race([done, this.#wait()])
      if (this.#env.disk.isHalted) throw new Error('the machine was halted')
      if (rounds === 20) this.#makeRoom()
    }
    return result
  }

  #fillUp(): void {
    this.#makeRoom()
    const path = this.#random.pick([/^\/a\//, /^\/b\//])
    this.#free = this.#env.disk.inject({ operation: 'write', path, code: 'ENOSPC' })
  }

  #makeRoom(): void {
    this.#free()
    this.#free = () => undefined
  }

  /**
   * Kills the broker or cuts the power, starts the next one, and compares its logs with what they
   * must contain.
   */
  async restart(): Promise<void> {
    const { disk, clock } = this.#env
    const durable = new Map<Expected, number>()
    this.#makeRoom()
    for (const partition of this.#partitions.values()) {
      durable.set(partition, partition.durableOffset)
    }
    if (this.#random.oneIn(3)) disk.killProcess()
    else disk.cutPower()
    clock.kill()
    await this.start()
    for (const [partition, offset] of durable) await this.#check(partition, offset)
  }

  async #check(partition: Expected, durable: number): Promise<void> {
    const { log, start } = partition
    expect(log.logEndOffset).toBeGreaterThanOrEqual(durable)
    expect(log.logStartOffset).toBeGreaterThanOrEqual(start.least)
    expect(log.logStartOffset).toBeLessThanOrEqual(start.most)
    partition.start = { least: log.logStartOffset, most: log.logStartOffset }
    partition.cutAt = Number.POSITIVE_INFINITY
    partition.batches = partition.batches.filter(({ lastOffset }) => lastOffset < log.logEndOffset)
    expect(log.logEndOffset).toBe(Math.max(partition.endOffset, log.logStartOffset))
    const visible = partition.batches.filter(({ lastOffset }) => lastOffset >= log.logStartOffset)
    expect(await readAll(log)).toEqual(visible)
  }
}

/** Without the rules for logs that a crash left on both disks, three of these seeds fail. */
const SEEDS = Array.from({ length: 20 }, (_, index) => 36 + index)

it.each(SEEDS)(
  'two disks have exactly the acknowledged records after every restart (seed %i)',
  async (seed) => {
    const disks = new TwoDisks(seed)
    await disks.start()
    for (let life = 0; life < 6; life++) {
      await disks.use()
      await disks.restart()
    }
  },
)
