import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Log, LogOwner } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import {
  batchOf,
  readAll,
  type TestEnv,
  TOPIC_ID,
  testEnv,
  topicConfig,
  turn,
  until,
} from './harness.ts'

const OTHER_TOPIC_ID = 'AAAAAAAAQACAAAAAAAAAAg'

/** One partition of a broker with two directories, and its owner. */
class Moving {
  readonly env: TestEnv<SimulatedDisk> = testEnv(new SimulatedDisk({ seed: 2 }))
  config!: BrokerConfig
  logs!: LogManager
  log!: Log
  topic = 't'
  pauses = 0
  #sequence = 0

  static async start(
    settings: Record<string, string> = {},
    broker: Record<string, string> = {},
  ): Promise<Moving> {
    const moving = new Moving()
    await moving.open(settings, broker)
    return moving
  }

  async open(
    settings: Record<string, string> = {},
    broker: Record<string, string> = {},
  ): Promise<void> {
    const config = topicConfig({ 'segment.bytes': '5000', ...settings })
    this.config = BrokerConfig.of({ 'log.segment.delete.delay.ms': '0', ...broker })
    this.logs = await LogManager.open({
      env: this.env,
      config: this.config,
      directories: ['/a', '/b'],
      nodeId: 1,
    })
    const owner: LogOwner = {
      config: () => config,
      flushPolicy: () => 'sync',
      onProgress: () => undefined,
      onPause: () => {
        this.pauses++
      },
      onMoved: (log) => {
        this.log = log
      },
    }
    this.log = await this.logs.create(this.topic, 0, TOPIC_ID, owner)
  }

  append(size = 300): number {
    const producer = { producerId: 5, producerEpoch: 0, baseSequence: this.#sequence }
    const { errorCode } = this.log.append(batchOf(['x'.repeat(size)], producer), 'client', 3)
    if (errorCode === ErrorCode.NONE) this.#sequence++
    return errorCode
  }

  get place(): string | undefined {
    return this.logs.directoryOf(this.log)?.path
  }

  async moveTo(path: string): Promise<void> {
    const directory = this.logs.directories.find((each) => each.path === path)
    if (directory === undefined) throw new Error(`there is no ${path}`)
    await this.logs.moves.begin(this.log, directory)
  }

  /** Appends records until the log is in this directory, and returns their number. */
  async writeUntilIn(path: string): Promise<number> {
    let accepted = 0
    await until(() => {
      this.env.clock.advance(5)
      if (this.append() === ErrorCode.NONE) accepted++
      return this.place === path && this.log.isOpen
    })
    return accepted
  }
}

describe('a log that moves to another directory', () => {
  it('accepts records during the move, and loses none', async () => {
    const moving = await Moving.start()
    for (let count = 0; count < 40; count++) moving.append()
    await moving.log.flush()
    await moving.log.advanceLogStart(7)
    await moving.moveTo('/b')
    const accepted = await moving.writeUntilIn('/b')
    expect(accepted).toBeGreaterThan(3)
    expect(moving.pauses).toBe(1)
    const end = moving.log.logEndOffset
    await moving.log.flush()
    expect(end).toBe(40 + accepted)
    const offsets = (await readAll(moving.log)).map(({ baseOffset }) => baseOffset)
    expect(offsets).toEqual(Array.from({ length: end - 7 }, (_, index) => index + 7))
    await turn()
    moving.env.clock.advance(10)
    await turn()
    const left = moving.env.disk.files().filter((name) => name.startsWith('/a/t-0'))
    expect(left).toEqual([])
    // The next start finds the log in the new directory, and its producer can continue.
    moving.env.disk.cutPower('lost')
    moving.env.clock.kill()
    await moving.open()
    expect(moving.place).toBe('/b')
    expect(moving.log).toMatchObject({ logStartOffset: 7, logEndOffset: end, latestEpoch: 3 })
    expect(moving.append()).toBe(ErrorCode.NONE)
  })

  it('keeps the ids of its epochs, also after a power failure', async () => {
    const moving = await Moving.start()
    moving.log.epochIds.adopt([{ epoch: 3, id: 77 }], 0)
    moving.append()
    await moving.log.flush()
    await moving.moveTo('/b')
    await moving.writeUntilIn('/b')
    expect(moving.log.epochIds.of(3)).toBe(77)
    moving.env.disk.cutPower('lost')
    moving.env.clock.kill()
    await moving.open()
    expect([moving.place, moving.log.epochIds.of(3)]).toEqual(['/b', 77])
  })

  it('keeps producers of deleted batches, epochs without records, and open transactions', async () => {
    const moving = await Moving.start()
    const { log } = moving
    const transactional = { producerId: 9, producerEpoch: 1, baseSequence: 0, transactional: true }
    log.append(
      batchOf(['early'], { producerId: 8, producerEpoch: 2, baseSequence: 4 }),
      'client',
      1,
    )
    log.append(batchOf(['open'], transactional), 'client', 1)
    for (let count = 0; count < 30; count++) moving.append()
    await log.flush()
    await log.advanceLogStart(20)
    log.startEpoch(6)
    await moving.moveTo('/b')
    await moving.writeUntilIn('/b')
    const moved = moving.log
    expect(moved).not.toBe(log)
    expect(moved.latestEpoch).toBe(6)
    expect(moved.hasOpenTransaction(9, 1)).toBe(true)
    expect(moved.producerEpochOf(8)).toBe(2)
    const marker = { producerId: 9, producerEpoch: 1, committed: false, coordinatorEpoch: 0 }
    expect(moved.append(buildMarker(marker, 0), 'coordinator', 6).errorCode).toBe(ErrorCode.NONE)
  })

  it('starts again after a truncation, and ends when the log is deleted', async () => {
    const moving = await Moving.start()
    for (let count = 0; count < 40; count++) moving.append()
    await moving.log.flush()
    await moving.moveTo('/b')
    await turn()
    await moving.log.truncateTo(10)
    moving.log.append(batchOf(['another eleventh']), 'client', 4)
    await until(() => {
      moving.env.clock.advance(5)
      return moving.place === '/b' && moving.log.isOpen
    })
    const batches = await readAll(moving.log)
    expect(batches).toHaveLength(11)
    expect(batches.at(-1)?.bytes.includes('another eleventh')).toBe(true)

    await moving.moveTo('/a')
    await moving.logs.delete(moving.log)
    await until(() => {
      moving.env.clock.advance(5)
      return moving.env.disk.list('/a').every(({ name }) => !name.startsWith('t-'))
    })
    expect(moving.logs.get('t', 0)).toBeUndefined()
  })

  it('does not copy truncated records, whenever the truncation happens', async () => {
    for (let turns = 0; turns < 40; turns++) {
      const moving = await Moving.start()
      for (let count = 0; count < 20; count++) moving.append(300)
      await moving.log.flush()
      await moving.moveTo('/b')
      for (let count = 0; count < turns; count++) await new Promise(setImmediate)
      if (!moving.log.isOpen || moving.place === '/b') break
      await moving.log.truncateTo(5)
      for (let count = 5; count < 20; count++) {
        moving.log.append(batchOf([`newer ${count}`]), 'client', 4)
      }
      await until(() => {
        moving.env.clock.advance(5)
        return moving.place === '/b' && moving.log.isOpen
      })
      const newer = (await readAll(moving.log)).filter(({ bytes }) => bytes.includes('newer'))
      expect(newer.map(({ baseOffset }) => baseOffset)).toEqual(
        Array.from({ length: 15 }, (_, index) => index + 5),
      )
    }
  })

  it('continues soon after its throttle is raised', async () => {
    const rate = 'replica.alter.log.dirs.io.max.bytes.per.second'
    const moving = await Moving.start({ 'segment.bytes': '1000000' }, { [rate]: '1' })
    for (let count = 0; count < 200; count++) moving.append(3_000)
    await moving.log.flush()
    const target = moving.place === '/a' ? '/b' : '/a'
    await moving.moveTo(target)
    for (let minute = 0; minute < 100; minute++) {
      moving.env.clock.advance(60_000)
      await turn()
    }
    expect(moving.place).not.toBe(target)
    moving.config.setDynamic('cluster', new Map([[rate, '3000000']]))
    await until(() => {
      moving.env.clock.advance(5)
      return moving.place === target && moving.log.isOpen
    })
  })

  it('can be deleted while it waits for the moves of other logs', async () => {
    const moving = await Moving.start({}, { 'replica.alter.log.dirs.io.max.bytes.per.second': '1' })
    for (let count = 0; count < 200; count++) moving.append(3_000)
    await moving.log.flush()
    const { logs } = moving
    const other = await logs.create('u', 0, OTHER_TOPIC_ID, moving.log.owner)
    other.append(batchOf(['a']), 'client', 0)
    await moving.moveTo(moving.place === '/a' ? '/b' : '/a')
    const [target] = logs.directories.filter((directory) => directory !== logs.directoryOf(other))
    await logs.moves.begin(other, target!)
    await until(() => (logs.moves.of(moving.log)?.sizeBytes ?? 0) > 0)
    await logs.delete(other)
    expect(logs.get('u', 0)).toBeUndefined()
    expect(logs.moves.of(moving.log)).toBeDefined()
  })

  it('stays where it is if the other directory fails', async () => {
    const moving = await Moving.start()
    for (let count = 0; count < 40; count++) moving.append()
    await moving.log.flush()
    moving.env.disk.inject({ operation: 'write', path: /^\/b\/.*log$/, code: 'EIO' })
    await moving.moveTo('/b')
    await until(() => {
      moving.env.clock.advance(5)
      return moving.logs.moves.of(moving.log) === undefined
    })
    expect(moving.logs.directories.map(({ offline }) => offline?.code)).toEqual([undefined, 'EIO'])
    expect(moving.place).toBe('/a')
    expect(moving.append()).toBe(ErrorCode.NONE)
  })

  it('stays where it is if the other disk fills up during a deletion of records', async () => {
    const moving = await Moving.start()
    for (let count = 0; count < 40; count++) moving.append()
    await moving.log.flush()
    const { env, log, logs } = moving
    const { disk } = env
    let full: (() => void) | undefined
    let deletion: Promise<void> | undefined
    disk.onOperation = () => {
      const copied = disk.files().filter((name) => name.startsWith('/b/t-0/'))
      if (copied.length === 0) return
      deletion ??= log.advanceLogStart(7)
      // The other directory has just taken over the log.
      if (copied.some((name) => name.endsWith('own-offsets-checkpoint'))) return
      full ??= disk.inject({ operation: 'write', path: /^\/b\/.*checkpoint/, code: 'ENOSPC' })
    }
    await moving.moveTo('/b')
    await until(() => {
      env.clock.advance(5)
      return logs.moves.of(log) === undefined
    })
    await deletion
    expect(full).toBeDefined()
    expect(moving.place).toBe('/a')
    expect(moving.append()).toBe(ErrorCode.NONE)
    expect(moving.log.logStartOffset).toBe(7)
    full?.()
    await moving.moveTo('/b')
    await moving.writeUntilIn('/b')
    expect(moving.log.logStartOffset).toBe(7)
  })

  it('can leave a full disk, together with the batches that did not fit', async () => {
    const moving = await Moving.start({ 'segment.bytes': '150000' })
    for (let count = 0; count < 40; count++) moving.append()
    await moving.log.flush()
    moving.env.disk.inject({ operation: 'write', path: /^\/a\//, code: 'ENOSPC' })
    expect([moving.append(), moving.append(100_000), moving.append()]).toEqual([0, 0, 0])
    await turn()
    expect(moving.append()).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    await moving.moveTo('/b')
    await moving.writeUntilIn('/b')
    expect(moving.append()).toBe(ErrorCode.NONE)
    await moving.log.flush()
    const offsets = (await readAll(moving.log)).map(({ baseOffset }) => baseOffset)
    expect(offsets).toEqual(Array.from({ length: moving.log.logEndOffset }, (_, index) => index))
    expect(offsets.length).toBeGreaterThan(43)
  })

  it.each([
    ['', 't'],
    [' (the longest topic name)', 'a'.repeat(249)],
  ])('continues the move after a restart%s', async (_, topic) => {
    const moving = new Moving()
    moving.topic = topic
    await moving.open()
    for (let count = 0; count < 40; count++) moving.append()
    await moving.log.flush()
    await moving.moveTo('/b')
    await moving.logs.close()
    expect(moving.place).toBe('/a')
    await moving.open()
    expect(moving.place).toBe('/a')
    await moving.logs.allHaveOwners()
    await moving.writeUntilIn('/b')
    expect(moving.log.logStartOffset).toBe(0)
  })

  it('does not bring deleted records back if a crash left it in both directories', async () => {
    const moving = await Moving.start()
    moving.append()
    await moving.log.flush()
    const { disk } = moving.env
    disk.makeDirectory('/b/t-0')
    for (const { name } of disk.list('/a/t-0')) {
      await disk.replaceWhole(`/b/t-0/${name}`, disk.readWhole(`/a/t-0/${name}`) ?? Buffer.alloc(0))
    }
    await moving.log.advanceLogStart(1)
    await moving.logs.close()
    await moving.open()
    expect([moving.log.logStartOffset, moving.log.logEndOffset]).toEqual([1, 1])
  })

  it('keeps its start offset after a crash before its offsets were checkpointed', async () => {
    const moving = await Moving.start()
    moving.append()
    await moving.logs.close()
    const { disk } = moving.env
    await disk.remove('/a/recovery-point-offset-checkpoint')
    await disk.remove('/a/log-summary-checkpoint')
    await disk.replaceWhole('/a/t-0/own-offsets-checkpoint', Buffer.from('0\n1\n1 1\n'))
    for (let start = 0; start < 2; start++) {
      await moving.open()
      expect([moving.log.logStartOffset, moving.log.logEndOffset]).toEqual([1, 1])
      await moving.logs.close()
    }
  })

  it('is opened once if a crash left it in both directories', async () => {
    const moving = await Moving.start()
    for (let count = 0; count < 10; count++) moving.append()
    await moving.logs.close()
    const { disk } = moving.env
    disk.makeDirectory('/b/t-0')
    for (const { name } of disk.list('/a/t-0').slice(0, 2)) {
      await disk.replaceWhole(`/b/t-0/${name}`, disk.readWhole(`/a/t-0/${name}`) ?? Buffer.alloc(0))
    }
    await moving.open()
    expect(moving.log.logEndOffset).toBe(10)
    const folders = [...disk.list('/a'), ...disk.list('/b')].filter(
      ({ name, isDirectory }) => isDirectory && name[0] !== '.',
    )
    expect(folders.map(({ name }) => name.replace(/[0-9a-f]{32}/, 'x')).sort()).toEqual([
      't-0',
      't-0.x-stray',
    ])
  })
})
