import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Log, LogOwner } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { crc32c } from '../../../../src/records/crc32c.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import {
  append,
  batchOf,
  readAll,
  storeInSegment,
  TOPIC_ID,
  testEnv,
  topicConfig,
  turn,
  until,
} from './harness.ts'

const OTHER_ID = 'BBBBBBBBQACBBBBBBBBBBB'
const WAL = /\.wal$/
const SEGMENTS = /\.log$/
const LIMIT = 'ottla.log.wal.max.bytes'

function owner(overrides = {}): LogOwner {
  const config = topicConfig(overrides)
  return { config: () => config, flushPolicy: () => 'sync', onProgress: () => undefined }
}

/** A log directory on a disk that can lose power. */
class Machine {
  /** Paths of completed syncs. */
  readonly syncs: string[] = []
  readonly disk = new SimulatedDisk({
    seed: 1,
    later: (run, operation, path) => {
      const isSync = operation === 'sync' || operation === 'syncDirectory'
      const complete = () => {
        if (isSync) this.syncs.push(path)
        run()
      }
      if (isSync && this.#held?.files.test(path)) this.#held.runs.push(complete)
      else setImmediate(complete)
    },
  })
  env = testEnv(this.disk)
  logs!: LogManager
  #held: { files: RegExp; runs: (() => void)[] } | undefined

  static async start(keys: Record<string, string> = {}): Promise<Machine> {
    const machine = new Machine()
    await machine.start(keys)
    return machine
  }

  async start(keys: Record<string, string> = {}): Promise<void> {
    this.env = testEnv(this.disk)
    const config = BrokerConfig.of({ 'ottla.log.reserve.bytes': '0', ...keys })
    this.logs = await LogManager.open({ env: this.env, config, directories: ['/data'], nodeId: 1 })
  }

  async cutPower(): Promise<void> {
    this.disk.cutPower('lost')
    await this.start()
  }

  open(partition = 0, topicId = TOPIC_ID, overrides = {}): Promise<Log> {
    return this.logs.create('t', partition, topicId, owner(overrides))
  }

  /** Returns a log whose first record is in its segment. */
  async used(partition = 0, topicId = TOPIC_ID, overrides = {}): Promise<Log> {
    const log = await this.open(partition, topicId, overrides)
    await storeInSegment(log, 'first')
    return log
  }

  holdSyncs(files: RegExp): () => void {
    const held = { files, runs: [] as (() => void)[] }
    this.#held = held
    return () => {
      this.#held = undefined
      for (const run of held.runs) run()
    }
  }

  get heldSyncs(): number {
    return this.#held?.runs.length ?? 0
  }

  get walFiles(): string[] {
    return this.disk.files().filter((file) => WAL.test(file))
  }

  get walBytes(): number {
    return this.walFiles.reduce((sum, file) => sum + this.disk.sizeOf(file), 0)
  }
}

const isDurable = (log: Log) => log.durableOffset === log.logEndOffset

/** Lets everything run that does not wait for a held sync. */
async function turns(): Promise<void> {
  for (let count = 0; count < 50; count++) await turn()
}

async function store(log: Log, ...values: string[]): Promise<void> {
  for (const value of values) {
    append(log, value)
    await until(() => isDurable(log))
  }
}

async function expectValues(log: Log, values: string[]): Promise<void> {
  const withoutOffsets = (batch: Buffer) => batch.subarray(16).toString('base64')
  const stored = (await readAll(log)).map(({ bytes }) => withoutOffsets(bytes))
  expect(stored).toEqual(values.map((value) => withoutOffsets(batchOf([value]))))
}

describe('syncs', () => {
  async function syncsPerRound(partitions: number, keys = {}): Promise<number> {
    const machine = await Machine.start(keys)
    const logs = await Promise.all(Array.from({ length: partitions }, (_, at) => machine.used(at)))
    const round = async () => {
      for (const log of logs) append(log, 'x'.repeat(1_000))
      await until(() => logs.every(isDurable))
    }
    // The first creates the file.
    await round()
    machine.syncs.length = 0
    for (let count = 0; count < 5; count++) await round()
    return machine.syncs.length / 5
  }

  it.each([1, 12, 200])('are one per round for %d partitions', async (partitions) => {
    expect(await syncsPerRound(partitions)).toBe(1)
  })

  it('are one per partition without a write-ahead log', async () => {
    expect(await syncsPerRound(12, { [LIMIT]: '0' })).toBe(12)
  })

  it('go to the segment for a large append, which is written only once', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    machine.syncs.length = 0
    await store(log, 'x'.repeat(900_000))
    expect(machine.syncs).toEqual(['/data/t-0/00000000000000000000.log'])
    expect(machine.walFiles).toEqual([])
  })

  it('of a large append do not wait for the sealed segments of other logs', async () => {
    const machine = await Machine.start()
    const small = { 'segment.bytes': '500000' }
    const [slow, log] = [
      await machine.used(0, TOPIC_ID, small),
      await machine.used(1, TOPIC_ID, small),
    ]
    machine.holdSyncs(/t-0\/\d+\.log$/)
    const value = 'x'.repeat(200_000)
    for (const each of [slow, log]) await store(each, value, value, value)
    expect([slow.segmentCount, log.segmentCount]).toEqual([2, 2])
    await store(log, 'x'.repeat(280_000))
    expect([slow.recoveryPoint, log.recoveryPoint]).toEqual([1, 5])
  })

  it('of a small append do not count before that of a large one before it', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    const release = machine.holdSyncs(SEGMENTS)
    append(log, 'x'.repeat(900_000))
    await until(() => log.writtenOffset === 2)
    append(log, 'small')
    await until(() => machine.syncs.some((path) => WAL.test(path)))
    await turn()
    expect(log.durableOffset).toBe(1)
    release()
    await until(() => log.durableOffset === 3)
  })
})

describe('a start after a power cut', () => {
  it('appends what the segments lack, with the state of producers and epochs', async () => {
    const machine = await Machine.start()
    const before = await machine.used(0, TOPIC_ID, { 'segment.bytes': '200' })
    const idempotent = () => batchOf(['b'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    machine.holdSyncs(SEGMENTS)
    await store(before, 'a', 'a', 'a')
    before.append(idempotent(), 'client', 5)
    await until(() => isDurable(before))
    expect(before.recoveryPoint).toBe(1)
    machine.holdSyncs(/^$/)
    await machine.cutPower()
    const log = await machine.open()
    expect([log.logEndOffset, log.durableOffset, log.epochAt(4)]).toEqual([5, 5, 5])
    expect(log.append(idempotent(), 'client', 5)).toMatchObject({ duplicate: true, baseOffset: 4 })
  })

  it('has the first records of partitions, also of one that was created later', async () => {
    const machine = await Machine.start()
    await store(await machine.open(0), 'a')
    await store(await machine.open(1), 'b')
    await machine.cutPower()
    await expectValues(await machine.open(0), ['a'])
    await expectValues(await machine.open(1), ['b'])
  })

  it('does not bring back truncated records', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    await store(log, 'a', 'b', 'c')
    await log.truncateTo(2)
    await store(log, 'd')
    await machine.cutPower()
    await expectValues(await machine.open(), ['first', 'a', 'd'])
  })

  it('does not bring back records that were truncated while they waited for a frame', async () => {
    const machine = await Machine.start()
    const [log, other] = [await machine.used(0), await machine.used(1)]
    await store(other, 'x')
    const release = machine.holdSyncs(WAL)
    append(other, 'y')
    await until(() => machine.heldSyncs === 1)
    append(log, 'a')
    await until(() => log.writtenOffset === 2)
    const truncated = log.truncateTo(1)
    await turns()
    release()
    await truncated
    await store(other, 'z')
    await machine.cutPower()
    await expectValues(await machine.open(), ['first'])
  })

  it('does not bring back truncated records whose frame has crossed a checkpoint', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    // The first frame waits for the name of its file.
    const release = machine.holdSyncs(/^\/data$/)
    append(log, 'a')
    await until(() => machine.heldSyncs === 1)
    const checkpointed = machine.logs.checkpoint()
    await turns()
    release()
    await checkpointed
    await log.truncateTo(1)
    await machine.cutPower()
    await expectValues(await machine.open(), ['first'])
  })

  it.each([
    ['topic of the same name', OTHER_ID],
    ['replica of the same topic', TOPIC_ID],
  ])('gives a later %s nothing of the deleted one', async (_, topicId) => {
    const machine = await Machine.start()
    const old = await machine.used()
    await store(old, 'a', 'b')
    await machine.logs.delete(old)
    await store(await machine.used(0, topicId), 'c')
    await machine.cutPower()
    await expectValues(await machine.open(0, topicId), ['first', 'c'])
  })

  it('keeps the records in memory and in the write-ahead log while the disk is full', async () => {
    const machine = await Machine.start()
    await store(await machine.used(), 'a', 'b')
    machine.disk.cutPower('lost')
    const mend = machine.disk.inject({ operation: 'write', path: SEGMENTS, code: 'ENOSPC' })
    await machine.start()
    const stalled = await machine.open()
    expect([stalled.durableOffset, stalled.logEndOffset]).toEqual([1, 3])
    expect(stalled.append(batchOf(['c']), 'client', 0).errorCode).toBe(
      ErrorCode.KAFKA_STORAGE_ERROR,
    )
    await expect(stalled.truncateTo(2)).rejects.toThrow('no space')
    await machine.logs.close()
    await machine.start()
    const log = await machine.open()
    mend()
    machine.env.clock.advance(1_000)
    await until(() => log.durableOffset === 3)
    await expectValues(log, ['first', 'a', 'b'])
  })

  it('reports a damaged frame, and replays the other partitions', async () => {
    const machine = await Machine.start()
    const [one, other] = [await machine.used(0), await machine.used(1)]
    await store(one, 'a', 'b')
    await store(other, 'c')
    machine.disk.flipBit('/data/ottla-0.wal', 4096 + 100, 1)
    await machine.cutPower()
    expect(JSON.stringify(machine.env.lines)).toContain('the write-ahead log is damaged')
    expect(machine.logs.mayHaveLost).toBe(true)
    expect((await machine.open(0)).damage).toEqual([{ from: 1, to: 2 }])
    await expectValues(await machine.open(1), ['first', 'c'])
  })

  it('takes a torn last frame for no damage', async () => {
    const machine = await Machine.start()
    await store(await machine.used(), 'a', 'b')
    machine.disk.flipBit('/data/ottla-0.wal', 2 * 4096 + 100, 1)
    await machine.cutPower()
    expect(machine.env.lines).toEqual([])
    expect(machine.logs.mayHaveLost).toBe(false)
    await expectValues(await machine.open(), ['first', 'a'])
  })

  it('refuses the write-ahead log of a later format, and leaves it as it is', async () => {
    const machine = await Machine.start()
    await store(await machine.used(), 'a')
    machine.disk.cutPower('lost')
    const content = machine.disk.readWhole('/data/ottla-0.wal')!
    content.writeUInt32BE(3, 8)
    content.writeUInt32BE(crc32c(content, 0, 28), 28)
    await machine.disk.replaceWhole('/data/ottla-0.wal', content)
    await expect(machine.start()).rejects.toThrow('later format')
    expect(machine.disk.readWhole('/data/ottla-0.wal')!.equals(content)).toBe(true)
  })
})

describe('checkpoints', () => {
  const value = 'x'.repeat(100_000)

  /** Gives each of eight logs 1.1 MB. The disk is busy for `busyMs` of every 100. */
  async function loaded(busyMs: number) {
    const machine = await Machine.start()
    const logs = await Promise.all(Array.from({ length: 8 }, (_, at) => machine.used(at)))
    for (let round = 0; round < 11; round++) {
      const release = machine.holdSyncs(WAL)
      for (const log of logs) append(log, value)
      await until(() => machine.heldSyncs > 0)
      machine.env.clock.advance(busyMs)
      release()
      await until(() => logs.every(isDurable))
      machine.env.clock.advance(100 - busyMs)
    }
    await store(logs[0]!, 'last')
    await turns()
    const synced = () => logs.filter((log) => log.recoveryPoint > 1).length
    return { machine, logs, synced }
  }

  it('come early under a light load, with pauses between their syncs', async () => {
    const { machine, synced } = await loaded(10)
    const counts = new Set([synced()])
    for (let step = 0; step < 120; step++) {
      machine.env.clock.advance(10)
      await turns()
      counts.add(synced())
    }
    expect([...counts]).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8])
  })

  it('wait under a heavy load', async () => {
    const { machine, logs, synced } = await loaded(95)
    expect(machine.walFiles).toHaveLength(1)
    expect(synced()).toBe(0)
    expect(logs.every(isDurable)).toBe(true)
  })

  it.each([
    ['keep their pauses in a truncation', (_: Machine, log: Log) => log.truncateTo(5), 1],
    ['skip their pauses for a stop', (machine: Machine) => machine.logs.close(), 8],
  ])('%s', async (_, act, count) => {
    const { machine, logs, synced } = await loaded(10)
    expect(synced()).toBe(0)
    await act(machine, logs[7]!)
    expect(synced()).toBe(count)
  })
})

describe('the files', () => {
  it('stay within the limit, and are reused', async () => {
    const machine = await Machine.start({ [LIMIT]: '65536' })
    const log = await machine.used()
    const values = Array.from({ length: 100 }, (_, count) => `${count}`)
    machine.syncs.length = 0
    await store(log, ...values)
    expect(machine.walBytes).toBe(65_536)
    expect(machine.syncs.filter((path) => SEGMENTS.test(path)).length).toBeLessThan(20)
    await machine.cutPower()
    await expectValues(await machine.open(), ['first', ...values])
  })

  it('do not hold up other logs while a checkpoint waits for one', async () => {
    const machine = await Machine.start({ [LIMIT]: '32768' })
    const [slow, other] = [await machine.used(0), await machine.used(1)]
    await store(slow, 'a')
    machine.holdSyncs(/t-0.*\.log$/)
    await store(other, ...Array.from({ length: 20 }, () => 'b'))
    expect(machine.walBytes).toBe(32_768)
    expect(other.recoveryPoint).toBe(21)
  })

  it('take at most a sixteenth of the volume', async () => {
    const machine = new Machine()
    machine.disk.capacityBytes = 1024 * 1024
    await machine.start()
    await store(await machine.used(), ...Array.from({ length: 50 }, () => 'a'))
    expect(machine.walBytes).toBe(65_536)
  })

  it('are bypassed while they cannot be written for lack of space', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    const mend = machine.disk.inject({ operation: 'write', path: WAL, code: 'ENOSPC' })
    await store(log, 'a', 'b')
    expect(log.recoveryPoint).toBe(3)
    mend()
    machine.env.clock.advance(1_000)
    await store(log, 'c')
    expect(log.recoveryPoint).toBe(3)
    await machine.cutPower()
    await expectValues(await machine.open(), ['first', 'a', 'b', 'c'])
  })

  it.each(['ENOSPC', 'EMFILE'])('warn once for each episode of %s', async (code) => {
    const machine = await Machine.start()
    const log = await machine.used()
    const failFor = async (seconds: number) => {
      const mend = machine.disk.inject({ operation: 'write', path: WAL, code })
      for (let second = 0; second < seconds; second++) {
        await store(log, 'a')
        machine.env.clock.advance(1_000)
      }
      mend()
      await store(log, 'b')
    }
    await failFor(3)
    await failFor(1)
    expect(machine.env.lines).toHaveLength(1)
    expect(JSON.stringify(machine.env.lines)).toMatch(/write-ahead log cannot be used/)
    expect(JSON.stringify(machine.env.lines)).toContain(code)
    machine.env.clock.advance(60_000)
    await store(log, 'c')
    await failFor(1)
    expect(machine.env.lines).toHaveLength(2)
  })

  it.each(['EIO', 'ENOSPC'])('take the directory offline if a sync fails with %s', async (code) => {
    const machine = await Machine.start()
    const log = await machine.used()
    await store(log, 'a')
    machine.disk.inject({ operation: 'sync', path: WAL, code, times: 1 })
    append(log, 'b')
    await until(() => log.failed !== undefined)
    expect(log.durableOffset).toBe(2)
    await machine.logs.close()
    await machine.cutPower()
    await expectValues(await machine.open(), ['first', 'a'])
  })

  it('are erased by the periodic checkpoint, which advances the recovery points', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    await store(log, 'a')
    await machine.logs.checkpoint()
    expect(machine.disk.readWhole('/data/recovery-point-offset-checkpoint')!.toString()).toContain(
      't 0 2',
    )
    expect(machine.disk.readWhole('/data/ottla-0.wal')!.subarray(0, 32)).toEqual(Buffer.alloc(32))
  })

  it('are erased when one log has much in them', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    const value = 'x'.repeat(200_000)
    await store(log, ...Array.from({ length: 80 }, () => value))
    expect(log.recoveryPoint).toBe(1)
    await store(log, ...Array.from({ length: 10 }, () => value))
    await until(() => log.recoveryPoint > 80)
  })

  it('are erased in a pause, if that is worth the syncs', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    const pause = async () => {
      for (let count = 0; count < 2; count++) machine.env.clock.advance(100)
      await turns()
    }
    await store(log, 'a')
    await pause()
    expect(log.recoveryPoint).toBe(1)
    // With so many logs in the file, no early checkpoint is due.
    for (let at = 1; at < 12; at++) await store(await machine.used(at), 'a')
    await store(log, ...Array.from({ length: 50 }, () => 'x'.repeat(200_000)))
    expect(log.recoveryPoint).toBe(1)
    await pause()
    expect(log.recoveryPoint).toBe(52)
  })

  it('are removed by a clean stop, also with appends in flight', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    await store(log, 'a')
    append(log, 'b')
    await turn()
    append(log, 'c')
    expect(machine.walFiles).not.toEqual([])
    await machine.logs.close()
    expect(machine.walFiles).toEqual([])
    await machine.cutPower()
    expect(machine.logs.wasClean).toBe(true)
    await expectValues(await machine.open(), ['first', 'a', 'b', 'c'])
  })

  it('are not replayed if a release that ignores them has stopped cleanly since', async () => {
    const machine = await Machine.start()
    const log = await machine.used()
    await store(log, 'a')
    const outdated = machine.disk.readWhole('/data/ottla-0.wal')!
    await log.truncateTo(1)
    await machine.logs.close()
    await machine.disk.replaceWhole('/data/ottla-0.wal', outdated)
    const crashes: SimulatedDisk[] = []
    machine.disk.onOperation = (operation) => crashes.push(machine.disk.copy(operation))
    await machine.start()
    machine.disk.onOperation = undefined
    for (const crashed of [machine.disk.copy(0), ...crashes]) {
      machine.disk.killProcess()
      machine.disk.takeOver(crashed)
      await machine.start()
      await expectValues(await machine.open(), ['first'])
    }
    expect(crashes.length).toBeGreaterThan(2)
  })
})
