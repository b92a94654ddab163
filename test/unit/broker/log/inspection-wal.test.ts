import { describe, expect, it, vi } from 'vitest'
import { walkWal } from '../../../../src/broker/log/inspection/wal-walk.ts'
import type { Log } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { findWalFiles, type WalFrame, walFrames } from '../../../../src/broker/log/wal/reader.ts'
import { logsCommand } from '../../../../src/cli/logs/command.ts'
import { parseKafkaDumpLog, parseLogs } from '../../../../src/cli/logs/options.ts'
import { styleFor } from '../../../../src/cli/style.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { recordsOf } from '../../../../src/records/decompress.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { NOW_MS } from '../../manual-clock.ts'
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

const WAL = '/data/ottla-0.wal'
const SEGMENT = '/data/t-0/00000000000000000000.log'
const PAGE_BYTES = 4096
const LIMITS = { maxBytes: 1 << 24, maxRatio: 100 }

/** A log directory on a disk that can lose power. */
class Machine {
  readonly disk: SimulatedDisk
  readonly logs: Log[] = []
  manager!: LogManager
  config = topicConfig()
  /** While true, syncs of segments do not return, as if they were still in the background. */
  holdsSegments = false

  constructor(seed = 1) {
    this.disk = new SimulatedDisk({
      seed,
      later: (run, operation, path) => {
        const isHeld = this.holdsSegments && operation === 'sync' && path.endsWith('.log')
        if (!isHeld) setImmediate(run)
      },
    })
  }

  async start(partitions = 1, overrides = {}): Promise<Log> {
    this.holdsSegments = false
    const options = { config: new BrokerConfig(), directories: ['/data'], nodeId: 1 }
    this.manager = await LogManager.open({ env: testEnv(this.disk), ...options })
    this.config = topicConfig(overrides)
    const config = () => this.config
    const owner = { config, flushPolicy: () => 'sync' as const, onProgress() {} }
    for (let partition = 0; partition < partitions; partition++) {
      this.logs[partition] = await this.manager.create('t', partition, TOPIC_ID, owner)
    }
    return this.logs[0]!
  }

  async run(line: string): Promise<{ code: number; text: string }> {
    const [name, ...args] = line.split(' ')
    const command = name === 'logs' ? parseLogs(args) : parseKafkaDumpLog(args)
    let text = ''
    const write = async (more: string) => {
      text += more
    }
    const code = await logsCommand(command, { disk: this.disk, style: styleFor(false), write })
    return { code, text }
  }

  content(path: string): Buffer {
    return this.disk.readWhole(path) ?? Buffer.alloc(0)
  }

  /** Returns the position of the frame with the record of this offset. */
  frameOf(offset: number): number {
    const at = this.content(WAL).indexOf(valueAt(offset))
    return at - (at % PAGE_BYTES)
  }

  damage(path: string, offset: number): void {
    this.disk.flipBit(path, this.content(path).indexOf(valueAt(offset)), 0)
  }
}

const valueAt = (offset: number) => `value ${offset}.`
const upTo = (end: number) => Array.from({ length: end }, (_, offset) => offset)

/**
 * Appends records one by one, and waits until each could be acknowledged. Offset 0 is synced in its
 * segment.
 */
async function store(log: Log, count: number, sizeBytes = 0, epoch = 0): Promise<void> {
  for (let done = 0; done < count; done++) {
    const value = valueAt(log.logEndOffset).padEnd(sizeBytes)
    if (log.logEndOffset === 0) await storeInSegment(log, value)
    else append(log, value, NOW_MS, epoch)
    await until(() => log.durableOffset === log.logEndOffset)
  }
}

/** Returns the offsets of a log, after checking that each has its own record. */
async function offsetsOf(log: Log): Promise<number[]> {
  return (await readAll(log)).map(({ bytes, baseOffset }) => {
    const cursor = recordsOf(bytes, 0, LIMITS)
    cursor.next()
    expect(cursor.value()?.toString().trimEnd()).toBe(valueAt(baseOffset))
    return baseOffset
  })
}

/** Offset 0 is synced in its segment, and 1 to 9 in a frame each. */
async function withTenRecords(lostWrite: 'lost' | 'kept'): Promise<Machine> {
  const machine = new Machine()
  await store(await machine.start(), 10)
  machine.disk.cutPower(lostWrite)
  return machine
}

/** Three partitions with several segments and two leader epochs, none of them synced. */
async function busy(seed: number): Promise<Machine> {
  const machine = new Machine(seed)
  await machine.start(3, { 'segment.bytes': '6000', 'index.interval.bytes': '500' })
  for (const log of machine.logs) await store(log, 1)
  if (seed % 2 === 0) await machine.manager.directories[0]?.checkpoint()
  machine.holdsSegments = true
  await Promise.all(machine.logs.map((log) => store(log, 10, 700, 1)))
  await Promise.all(machine.logs.map((log) => store(log, 9, 700, 2)))
  return machine
}

describe.each(['kept', 'lost', 'torn', 'zeroed', 'random'] as const)(
  'ottla logs after a power cut with %s writes',
  (lostWrite) => {
    it.each([1, 2, 3])('verify tells what a start restores (seed %i)', async (seed) => {
      const machine = await busy(seed)
      machine.disk.cutPower(lostWrite)
      const { code, text } = await machine.run('logs verify --deep /data')
      expect(text).toMatch(/3 partitions checked, .* read: no records lost\n$/)
      expect(text.includes('which the next start restores')).toBe(lostWrite !== 'kept')
      expect(code).toBe(0)
      await machine.start(3)
      for (const log of machine.logs) expect(await offsetsOf(log)).toEqual(upTo(20))
    })

    it.each(['verify --deep', 'repair'])('%s keeps the first record of a log', async (command) => {
      const machine = new Machine()
      const log = await machine.start()
      append(log, valueAt(0))
      await until(() => log.durableOffset === 1)
      machine.disk.cutPower(lostWrite)
      expect((await machine.run(`logs ${command} /data`)).code).toBe(0)
      expect(await offsetsOf(await machine.start())).toEqual([0])
    })

    it.each([
      [1, '/data'],
      [2, '--give-up-damaged /data'],
      [3, `--give-up-damaged ${WAL}`],
    ])('repair puts everything into the segments (seed %i, %s)', async (seed, words) => {
      const machine = await busy(seed)
      machine.disk.cutPower(lostWrite)
      machine.holdsSegments = false
      const wal = machine.content(WAL)
      const { code, text } = await machine.run(`logs repair ${words}`)
      expect(text).not.toContain('moved to')
      expect(code).toBe(0)
      expect(machine.content(WAL).equals(wal)).toBe(true)
      machine.disk.cutPower('lost')
      if (seed !== 3) await machine.disk.remove(WAL)
      expect((await machine.run('logs verify /data')).text).toMatch(/^3 .* no records lost\n$/)
      await machine.start(3)
      for (const log of machine.logs) {
        expect(await offsetsOf(log)).toEqual(upTo(20))
        expect(log.latestEpoch).toBe(2)
      }
    })

    it.each([1, 2, 3, 4])(
      'repair keeps what precedes a lost large write (seed %i)',
      async (seed) => {
        const machine = await busy(seed)
        // The first bypasses the write-ahead log, so the small ones cannot be acknowledged.
        for (const sizeBytes of [300_000, 0, 0]) {
          machine.config = topicConfig(sizeBytes === 0 ? { 'segment.bytes': '6000' } : {})
          for (const log of machine.logs)
            append(log, valueAt(log.logEndOffset).padEnd(sizeBytes), NOW_MS, 2)
          for (let turns = 0; turns < 5; turns++) await turn()
        }
        machine.disk.cutPower(lostWrite)
        machine.holdsSegments = false
        await machine.run(`logs repair ${seed < 2 ? '' : '--give-up-damaged '}/data`)
        machine.disk.cutPower(lostWrite)
        await machine.start(3)
        for (const log of machine.logs) {
          const offsets = await offsetsOf(log)
          expect(offsets.slice(0, 20)).toEqual(upTo(20))
          if (seed >= 2) expect(offsets.slice(-2)).toEqual([21, 22])
          expect(log.latestEpoch).toBe(2)
        }
      },
    )
  },
)

describe('ottla logs and the write-ahead log', () => {
  it.each(['/data', '/data/t-0', WAL])('verify %s names what only it has', async (path) => {
    const machine = await withTenRecords('lost')
    expect(await machine.run(`logs verify ${path}`)).toEqual({
      code: 0,
      text: [
        '/data/t-0',
        '  note     write-ahead log: has the only copy of offsets 1 to 9, which the next start restores',
        '1 partition checked, 36.9 kB read: no records lost\n',
      ].join('\n'),
    })
  })

  it('is opened as often for many partitions as for one', async () => {
    const opens = async (partitions: number) => {
      const machine = new Machine()
      await machine.start(partitions)
      await Promise.all(machine.logs.map((log) => store(log, 3)))
      machine.disk.cutPower('lost')
      const open = vi.spyOn(machine.disk, 'open')
      const folders = machine.logs.map(({ directory }) => directory).join(' ')
      for (const verb of ['verify', 'dump', 'repair']) await machine.run(`logs ${verb} ${folders}`)
      return open.mock.calls.filter(([path]) => path === WAL).length
    }
    expect(await opens(20)).toBe(await opens(1))
  })

  it('takes an invalid last frame for a torn write', async () => {
    const machine = await withTenRecords('lost')
    machine.damage(WAL, 9)
    const { code, text } = await machine.run('logs verify /data')
    expect(text).toContain('only copy of offsets 1 to 8,')
    expect(code).toBe(0)
  })

  it('reports a damaged frame, and keeps the entries after it on request', async () => {
    const machine = await withTenRecords('lost')
    const position = machine.frameOf(4)
    machine.damage(WAL, 4)
    const { code, text } = await machine.run('logs verify /data')
    expect(text).toContain(`LOST     ottla-0.wal: 4096 bytes at position ${position} are damaged`)
    expect(text).toContain('only copy of offsets 1 to 3, 5 to 9, which the next start restores')
    expect(text).toMatch(/LOST .*: offset 4 cannot be read/)
    expect(code).toBe(1)
    expect(await machine.run('logs repair /data')).toEqual({
      code: 1,
      text: expect.stringContaining('LEFT  write-ahead log: offsets 5 to 9 not restored'),
    })
    expect((await machine.run('logs repair --give-up-damaged /data')).code).toBe(0)
    machine.disk.cutPower('lost')
    expect(await offsetsOf(await machine.start())).toEqual([0, 1, 2, 3, 5, 6, 7, 8, 9])
  })

  it('gives up only those offsets of a damaged range that it lacks', async () => {
    const machine = await withTenRecords('kept')
    for (const offset of [3, 4, 5, 6, 7]) machine.damage(SEGMENT, offset)
    for (const offset of [4, 7]) machine.damage(WAL, offset)
    expect((await machine.run('logs verify /data')).text).toContain('2 records known to be lost')
    expect((await machine.run('logs repair --give-up-damaged /data')).code).toBe(0)
    machine.disk.cutPower('lost')
    expect(await offsetsOf(await machine.start())).toEqual([0, 1, 2, 3, 5, 6, 8, 9])
  })

  it('keeps aborted transactions in segments that a start no longer checks', async () => {
    const machine = new Machine()
    const log = await machine.start(1, { 'segment.bytes': '2000' })
    await store(log, 1)
    machine.holdsSegments = true
    const producer = { producerId: 4, producerEpoch: 0, transactional: true }
    log.append(batchOf([valueAt(1)], { ...producer, baseSequence: 0 }), 'client', 0)
    const records = [{ key: Buffer.alloc(4), value: Buffer.alloc(6) }]
    const marker = buildBatch({ records, timestampMs: NOW_MS, control: true, ...producer })
    log.append(marker, 'coordinator', 0)
    await store(log, 7, 700, 1)
    machine.disk.cutPower('kept')
    machine.holdsSegments = false
    await machine.disk.remove(SEGMENT.replace('.log', '.txnindex'))
    const [last = ''] = machine.disk
      .files()
      .filter((file) => file.endsWith('.log'))
      .slice(-2)
    const offset = Number(/(\d+)\.log/.exec(last)?.[1])
    for (const path of [last, WAL]) machine.damage(path, offset)
    expect((await machine.run('logs repair --give-up-damaged /data')).code).toBe(0)
    const started = await machine.start()
    expect(started.logEndOffset).toBe(10)
    expect(started.abortedTransactions(0, 10)).toEqual([{ producerId: 4, firstOffset: 1 }])
  })

  it('repairs a batch before later ones that it lacks', async () => {
    const machine = new Machine()
    const log = await machine.start()
    await store(log, 3)
    await store(log, 1, 300_000)
    machine.disk.cutPower('kept')
    machine.damage(SEGMENT, 1)
    const { text } = await machine.run('logs verify /data')
    expect(text).toContain('only copy of offset 1, which the next start restores')
    await machine.run('logs repair /data')
    expect(await offsetsOf(await machine.start())).toEqual(upTo(4))
  })

  it('reports a damaged header, also of a copy', async () => {
    const machine = await withTenRecords('kept')
    machine.disk.flipBit(WAL, 14, 0)
    await machine.disk.replaceWhole('/data/copy.wal', machine.content(WAL))
    for (const path of [WAL, '/data/copy.wal']) {
      expect(await machine.run(`logs verify ${path}`)).toEqual({
        code: 1,
        text: expect.stringContaining('.wal: the header is damaged'),
      })
    }
    await expect(machine.run('logs repair /data/copy.wal')).rejects.toThrow('nothing to repair')
    await expect(machine.run('logs dump /data/ottla-1.wal')).rejects.toThrow('there is no file')
  })

  it('is not replayed after a repair if it was older than a clean stop', async () => {
    const machine = await withTenRecords('lost')
    const wal = machine.content(WAL)
    // A release that ignores the file starts, and stops cleanly.
    await machine.disk.remove(WAL)
    await machine.start()
    await machine.manager.close()
    await machine.disk.replaceWhole(WAL, wal)
    await machine.disk.replaceWhole('/data/t-0/leader-epoch-checkpoint', Buffer.from('0\n7\n'))
    const { text } = await machine.run('logs verify /data')
    expect(text).toContain('ottla-0.wal: older than the last clean stop')
    expect(text).not.toContain('restores')
    expect((await machine.run('logs repair /data/t-0')).text).toContain('renamed to')
    expect(machine.content(`${WAL}.outdated-1`).equals(wal)).toBe(true)
    expect(await offsetsOf(await machine.start())).toEqual([0])
  })

  it.each([
    ['is written', false],
    ['is erased and used again', true],
  ])('does not look damaged while it %s', async (_, isReused) => {
    const machine = new Machine()
    const log = await machine.start()
    const checkpoint = () => machine.manager.directories[0]?.wal?.tryCheckpoint()
    await store(log, 16, 200_000)
    if (!isReused) {
      await checkpoint()
      await store(log, 1)
    }
    const file = findWalFiles(machine.disk, '/data')[0]!
    const readers = [walFrames(machine.disk, file), walkWal(machine.disk, file)]
    for (const reader of readers) await reader.next()
    if (isReused) await checkpoint()
    await store(log, 8, 200_000)
    const seesDamage = async (frames: AsyncGenerator<WalFrame>) => {
      for await (const { entries } of frames) if (entries === undefined) return true
      return false
    }
    expect(await Promise.all(readers.map(seesDamage))).toEqual([true, false])
  })

  it('is dumped with its frames, entries and records', async () => {
    const machine = await withTenRecords('lost')
    machine.damage(WAL, 2)
    const lines = (await machine.run(`logs dump --records ${WAL}`)).text.split('\n')
    expect(lines.slice(0, 7)).toEqual([
      expect.stringMatching(/^ottla-0\.wal {2}write-ahead log, sequence 1, [\d.]+ kB$/),
      '  frame at 4096  1 entry, 4.1 kB',
      '    t-0  offset 1, 1 record in 1 batch, 85 B',
      '      offsets 1 to 1, 1 record, 85 bytes at 4142, leader epoch 0',
      `        1  ${new Date(NOW_MS).toISOString()}  "kvalue 1." = "value 1."`,
      '  ! 4096 bytes at position 8192 cannot be read',
      '  frame at 12288  1 entry, 4.1 kB',
    ])
    expect((await machine.run('logs dump /data/t-0')).text).toContain(
      '! write-ahead log: has the only copy of offsets 1, 3 to 9, which the next start restores',
    )
    await machine.disk.remove('/data/t-0')
    expect((await machine.run(`logs dump ${WAL}`)).text).toContain(
      `partition 0 of topic id ${TOPIC_ID}  offset 1,`,
    )
    await expect(machine.run(`kafka-dump-log --files ${WAL}`)).rejects.toThrow(
      `try ottla logs dump --records ${WAL}`,
    )
  })
})
