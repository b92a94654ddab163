import { expect } from 'vitest'
import type { FlushPolicy, Log } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { logsCommand } from '../../../../src/cli/logs/command.ts'
import { parseLogs } from '../../../../src/cli/logs/options.ts'
import { styleFor } from '../../../../src/cli/style.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { SimClock } from '../../../sim/clock.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import type { LostWrite } from '../../../sim/disk-nodes.ts'
import { World } from '../../../sim/world.ts'
import { append, readAll, TOPIC_ID, testEnv, topicConfig } from './harness.ts'

export const SYNC_MS = 18
export const SEGMENT = '/data/t-0/00000000000000000000.log'

/** A log directory in virtual time, on a disk that counts its syncs. */
export class Machine {
  readonly world = new World(1)
  isSerial = true
  /** New logs go to the first. */
  directories = ['/data']
  syncs = 0
  #freeAtMs = 0
  readonly disk = new SimulatedDisk({
    seed: 1,
    later: (run, operation) => {
      const { nowMs } = this.world
      if (!operation.startsWith('sync')) return void this.world.schedule(0, operation, run)
      this.syncs++
      this.#freeAtMs = Math.max(nowMs, this.isSerial ? this.#freeAtMs : 0) + SYNC_MS
      this.world.schedule(this.#freeAtMs - nowMs, operation, run)
    },
  })
  env = this.#newEnv()
  manager!: LogManager
  logs: Log[] = []
  readonly #partitions: number
  readonly #topic: Record<string, string>
  readonly #policy: FlushPolicy

  constructor(partitions: number, policy: FlushPolicy = 'sync', topic = {}) {
    this.#topic = topic
    this.#partitions = partitions
    this.#policy = policy
  }

  #newEnv() {
    return { ...testEnv(this.disk), clock: new SimClock(this.world, 'machine') }
  }

  finish<Result>(work: Promise<Result>): Promise<Result> {
    return this.world.finish(work, 600_000, 'a step')
  }

  async start(crash?: LostWrite, keys = {}, topicId = TOPIC_ID): Promise<Log> {
    this.env.clock.stop()
    if (crash === undefined) this.disk.killProcess()
    else this.disk.cutPower(crash)
    this.env = this.#newEnv()
    const config = BrokerConfig.of({ 'ottla.flush.policy': this.#policy, ...keys })
    const options = { env: this.env, config, directories: this.directories, nodeId: 1 }
    this.manager = await this.finish(LogManager.open(options))
    const settings = topicConfig({ 'retention.ms': '-1', ...this.#topic })
    const owner = {
      config: () => settings,
      flushPolicy: () => this.#policy,
      onProgress() {},
      highWatermark: () => Number.POSITIVE_INFINITY,
    }
    const opening = Array.from({ length: this.#partitions }, (_, at) => {
      this.manager.placement.prefer('t', at, this.manager.directories[0]!)
      return this.manager.create('t', at, topicId, owner)
    })
    this.logs = await this.finish(Promise.all(opening))
    return this.logs[0]!
  }

  /** Returns the disk at each operation of a step, and after the last. */
  async disksDuring(step: () => Promise<unknown>): Promise<SimulatedDisk[]> {
    const disks: SimulatedDisk[] = []
    this.disk.onOperation = (operation) => disks.push(this.disk.copy(operation))
    await step()
    this.disk.onOperation = undefined
    return [...disks, this.disk.copy(0)]
  }

  stop(): Promise<void> {
    return this.finish(this.manager.close())
  }

  /** Appends to each log, and waits until that could be acknowledged. */
  write(value = 'a', logs = this.logs): Promise<void> {
    for (const log of logs) append(log, value)
    const field = this.#policy === 'os' ? 'writtenOffset' : 'durableOffset'
    return this.world.runUntil(
      () => logs.every((log) => log[field] === log.logEndOffset),
      600_000,
      'a write',
    )
  }

  async syncsOf(step: () => Promise<unknown>): Promise<number> {
    const before = this.syncs
    await step()
    return this.syncs - before
  }

  async expectRecords(count: number): Promise<void> {
    for (const log of this.logs) {
      expect([log.durableOffset, (await this.finish(readAll(log))).length]).toEqual([count, count])
    }
  }

  async tool(line: string) {
    let text = ''
    const write = async (more: string) => {
      text += more
    }
    const world = { disk: this.disk, style: styleFor(false), write }
    const code = await this.finish(logsCommand(parseLogs(line.split(' ')), world))
    return { code, text }
  }
}

export async function written(partitions = 10, directories = ['/data']): Promise<Machine> {
  const machine = new Machine(partitions)
  machine.directories = directories
  await machine.start()
  await machine.write()
  return machine
}

/** The first log had three records, and has one and a new one, which only the write-ahead log has. */
export async function truncated(): Promise<Machine> {
  const machine = await written()
  const first = machine.logs.slice(0, 1)
  for (const value of ['old', 'old']) await machine.write(value, first)
  await machine.finish(first[0]!.truncateTo(1))
  await machine.write('new', first)
  return machine
}
