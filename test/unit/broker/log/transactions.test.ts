import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { AbortedTransaction, Log } from '../../../../src/broker/log/log.ts'
import { fileName } from '../../../../src/broker/log/segments/file-names.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { batchOf, files, openLog, type TestEnv, testEnv, turn, until } from './harness.ts'
import { HeldDisk } from './held-disk.ts'

const INDEX = '/data/t-0/00000000000000000000.txnindex'

function write(log: Log, producerId: number, sequence: number, epoch = 0): number {
  const batch = batchOf([`v${sequence}`], {
    producerId,
    producerEpoch: epoch,
    baseSequence: sequence,
    transactional: true,
  })
  const result = log.append(batch, 'client', 0)
  expect(result.errorCode).toBe(ErrorCode.NONE)
  return result.baseOffset
}

function end(log: Log, producerId: number, type: 'commit' | 'abort', epoch = 0): number {
  const key = Buffer.from([0, 0, 0, type === 'commit' ? 1 : 0])
  const marker = buildBatch({
    records: [{ key, value: Buffer.alloc(6) }],
    timestampMs: 1_700_000_000_000,
    control: true,
    transactional: true,
    producerId,
    producerEpoch: epoch,
  })
  const result = log.append(marker, 'coordinator', 0)
  expect(result.errorCode).toBe(ErrorCode.NONE)
  return result.baseOffset
}

describe('the last stable offset', () => {
  it('does not pass a transaction until its marker is below the high watermark', async () => {
    const log = await openLog(testEnv(new MemoryDisk()))
    const first = write(log, 1, 0)
    const second = write(log, 2, 0)
    const marker = end(log, 1, 'commit')
    expect(log.lastStableOffset(first)).toBe(first)
    expect(log.lastStableOffset(marker)).toBe(first)
    // The high watermark is exclusive: n means that the record before n is committed.
    expect(log.lastStableOffset(marker + 1)).toBe(second)
    const lastMarker = end(log, 2, 'abort')
    expect(log.lastStableOffset(lastMarker)).toBe(second)
    expect(log.lastStableOffset(lastMarker + 1)).toBe(lastMarker + 1)
  })

  describe('without the snapshot of the first segment', () => {
    // Each batch gets a segment of its own.
    const overrides = { 'segment.bytes': '100' }
    const snapshot = (offset: number) => `/data/t-0/${fileName(offset, '.snapshot')}`

    it('is not held by a snapshot that a deleted segment has left', async () => {
      const env = testEnv(new MemoryDisk())
      const first = await openLog(env, { overrides })
      write(first, 1, 0)
      await first.close()
      const stale = env.disk.readWhole(snapshot(1))!
      const log = await openLog(env, { overrides })
      end(log, 1, 'commit')
      write(log, 2, 0)
      end(log, 2, 'commit')
      await log.advanceLogStart(2)
      await log.close()
      for (const name of files(env.disk, '.snapshot')) await env.disk.remove(`/data/t-0/${name}`)
      await env.disk.replaceWhole(snapshot(1), stale)
      expect((await openLog(env, { overrides })).lastStableOffset(4)).toBe(4)
      expect(files(env.disk, '.snapshot')).toEqual([])
    })

    it('is not held by such a snapshot after a crash in the middle of a deletion', async () => {
      const env = testEnv(new MemoryDisk())
      const log = await openLog(env, { overrides })
      write(log, 1, 0)
      end(log, 1, 'commit')
      write(log, 2, 0)
      end(log, 2, 'commit')
      log.append(batchOf(['kept']), 'client', 0)
      await log.close()
      const logs = [0, 1].map((offset) => `/data/t-0/${fileName(offset, '.log')}`)
      for (const path of [...logs, ...[2, 3, 4, 5].map(snapshot)]) await env.disk.remove(path)
      const hints = { recoveryPoint: 4, logStartOffset: 4, clean: false }
      expect((await openLog(env, { overrides, hints })).lastStableOffset(5)).toBe(5)
    })

    it('waits for a marker that only this replica has', async () => {
      const env = testEnv(new MemoryDisk())
      const log = await openLog(env, { overrides })
      log.append(batchOf(['deleted']), 'client', 0)
      const first = write(log, 1, 0)
      const marker = end(log, 1, 'commit')
      await log.advanceLogStart(first)
      await log.close()
      await env.disk.remove(snapshot(first))
      const hints = { recoveryPoint: first, logStartOffset: first, clean: false }
      expect((await openLog(env, { overrides, hints })).lastStableOffset(marker)).toBe(first)
    })
  })

  it('is not below the log start offset when records of an open transaction are deleted', async () => {
    const log = await openLog(testEnv(new MemoryDisk()))
    write(log, 1, 0)
    write(log, 1, 1)
    await log.advanceLogStart(1)
    expect(log.lastStableOffset(log.logEndOffset)).toBe(1)
  })

  it('is held in a copy by an open transaction whose records are deleted', async () => {
    const source = await openLog(testEnv(new MemoryDisk()))
    const copy = await openLog(testEnv(new MemoryDisk()))
    write(source, 1, 0)
    copy.append(batchOf(['deleted']), 'client', 0)
    for (const log of [source, copy]) {
      log.append(batchOf(['kept']), 'client', 0)
      await log.advanceLogStart(1)
    }
    copy.takeOver(source)
    expect(copy.lastStableOffset(2)).toBe(1)
  })

  it('is that of the earliest of several transactions after a restart', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    // The first known producer is not the one with the earliest open transaction.
    write(log, 1, 0)
    end(log, 1, 'commit')
    const earliest = write(log, 2, 0)
    write(log, 1, 1)
    await log.close()
    const again = await openLog(env)
    expect(again.lastStableOffset(again.logEndOffset)).toBe(earliest)
  })
})

describe('the transaction index', () => {
  it('has the format of Kafka', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    write(log, 258, 0)
    write(log, 4, 0)
    write(log, 258, 1)
    end(log, 258, 'abort')
    end(log, 4, 'commit')
    await log.close()
    const entry = ['0000', '0000000000000102', '0000000000000000', '0000000000000003']
    // The other transaction was still open, so nothing was stable from its first offset on.
    const lastStableOffset = '0000000000000001'
    expect(env.disk.readWhole(INDEX)?.toString('hex')).toBe([...entry, lastStableOffset].join(''))
  })

  it('has no file if no transaction was aborted', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    write(log, 1, 0)
    end(log, 1, 'commit')
    await log.close()
    expect(env.disk.readWhole(INDEX)).toBeUndefined()
  })

  it('returns the transactions in a range, ordered by first offset', async () => {
    const log = await openLog(testEnv(new MemoryDisk()))
    const first = write(log, 1, 0)
    const second = write(log, 2, 0)
    end(log, 2, 'abort')
    const firstEnd = end(log, 1, 'abort')
    const third = write(log, 3, 0)
    end(log, 3, 'abort')
    expect(log.abortedTransactions(first, firstEnd + 1)).toEqual([
      { producerId: 1, firstOffset: first },
      { producerId: 2, firstOffset: second },
    ])
    expect(log.abortedTransactions(first, second)).toEqual([{ producerId: 1, firstOffset: first }])
    expect(log.abortedTransactions(third, third + 1)).toEqual([
      { producerId: 3, firstOffset: third },
    ])
    expect(log.abortedTransactions(log.logEndOffset, log.logEndOffset)).toEqual([])
  })

  it.each([
    ['version', 0, 9],
    ['producer id', 2, 0x80],
    ['last stable offset', 30, 0x7f],
  ])('is rebuilt if its %s is damaged, also during concurrent reads', async (_what, at, byte) => {
    const env = testEnv(new MemoryDisk())
    const overrides = { 'segment.bytes': '400' }
    const log = await openLog(env, { overrides })
    for (let id = 1; id <= 6; id++) {
      write(log, id, 0)
      end(log, id, 'abort')
    }
    await log.close()
    const before = log.abortedTransactions(0, log.logEndOffset)
    expect(before).toHaveLength(6)
    const indexes = env.disk.list('/data/t-0').filter(({ name }) => name.endsWith('.txnindex'))
    expect(indexes.length).toBeGreaterThan(1)
    for (const { name } of indexes) {
      env.disk.open(`/data/t-0/${name}`, 'existing').writeSync(Buffer.of(byte), at)
    }
    const again = await openLog(env, { overrides })
    const reads = [0, 1].map(() => again.abortedTransactions(0, again.logEndOffset))
    for (const read of reads) expect(await read).toEqual(before)
    await again.close()
    const rebuilt = await openLog(env, { overrides })
    expect(rebuilt.abortedTransactions(0, rebuilt.logEndOffset)).toEqual(before)
  })

  it('is rebuilt even if retention deletes segments in the meantime', async () => {
    const disk = new HeldDisk()
    const overrides = { 'segment.bytes': '400' }
    const log = await openLog(testEnv(disk), { overrides })
    for (let id = 1; id <= 6; id++) {
      write(log, id, 0)
      end(log, id, 'abort')
    }
    await log.close()
    const before = await log.abortedTransactions(0, log.logEndOffset)
    const env = testEnv(disk)
    const again = await openLog(env, { overrides })
    const named = (suffix: string) =>
      disk
        .list('/data/t-0')
        .flatMap(({ name }) => (name.endsWith(suffix) ? [`/data/t-0/${name}`] : []))
    disk.open(named('.txnindex')[1]!, 'existing').writeSync(Buffer.of(9), 0)
    // Without the snapshots, the rebuild has to read all earlier segments.
    for (const snapshot of named('.snapshot').slice(0, -1)) await disk.remove(snapshot)
    const letGo = disk.hold('read')
    const reading = again.abortedTransactions(5, again.logEndOffset)
    await until(() => disk.waiting > 0)
    await again.advanceLogStart(10)
    env.clock.advance(60_000)
    await until(() => named('.deleted').length === 0)
    letGo()
    expect(await reading).toEqual(before.slice(-1))
    expect(again.failed).toBeUndefined()
  })

  const seeds = Array.from({ length: 12 }, (_, seed) => seed)
  it.each(seeds)('matches a model after crashes and truncations (seed %i)', async (seed) => {
    await new Comparison(seed).run()
  })
})

interface Ended extends AbortedTransaction {
  readonly lastOffset: number
  readonly aborted: boolean
}

const OVERRIDES = { 'segment.bytes': '700', 'file.delete.delay.ms': '0' }

/** A log together with a list of its transactions. */
class Comparison {
  readonly #random: SeededRandom
  readonly #env: TestEnv<SimulatedDisk>
  #log!: Log
  #ended: Ended[] = []
  /** First offset of the open transaction and next sequence, by producer. */
  #open = new Map<number, number>()
  #sequences = new Map<number, { sequence: number; offset: number }[]>()

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
    this.#env = testEnv(new SimulatedDisk({ seed }))
  }

  async run(): Promise<void> {
    this.#log = await openLog(this.#env, { overrides: OVERRIDES })
    for (let step = 0; step < 150; step++) {
      await this.#step()
      await this.#compare()
    }
  }

  async #step(): Promise<void> {
    const producerId = 1 + this.#random.below(4)
    const roll = this.#random.below(100)
    if (roll < 55) this.#write(producerId)
    else if (roll < 88) this.#end(producerId)
    else if (roll < 92) await this.#cut()
    else if (roll < 95) await this.#restart('clean')
    else if (roll < 98) await this.#restart('killed')
    else await this.#restart('power')
    if (this.#random.below(3) === 0) await turn()
  }

  #write(producerId: number): void {
    const written = this.#sequences.get(producerId) ?? []
    const sequence = (written.at(-1)?.sequence ?? -1) + 1
    const offset = write(this.#log, producerId, sequence)
    this.#sequences.set(producerId, [...written, { sequence, offset }])
    if (!this.#open.has(producerId)) this.#open.set(producerId, offset)
  }

  #end(producerId: number): void {
    const aborted = this.#random.below(4) > 0
    const lastOffset = end(this.#log, producerId, aborted ? 'abort' : 'commit')
    const firstOffset = this.#open.get(producerId)
    if (firstOffset === undefined) return
    this.#open.delete(producerId)
    this.#ended.push({ producerId, firstOffset, lastOffset, aborted })
  }

  async #cut(): Promise<void> {
    const { logStartOffset, logEndOffset } = this.#log
    const offset = logStartOffset + this.#random.below(logEndOffset - logStartOffset + 1)
    await this.#log.truncateTo(offset)
    this.#forgetFrom(this.#log.logEndOffset)
  }

  async #restart(how: 'clean' | 'killed' | 'power'): Promise<void> {
    if (how === 'clean') await this.#log.close()
    else {
      await turn()
      await this.#log.abandon()
    }
    if (how === 'power') this.#env.disk.cutPower()
    this.#log = await openLog(this.#env, { overrides: OVERRIDES })
    this.#forgetFrom(this.#log.logEndOffset)
  }

  /**
   * Truncates the model: transactions that ended above the offset are open again, and those that
   * started there are gone.
   */
  #forgetFrom(offset: number): void {
    for (const { producerId, firstOffset, lastOffset } of this.#ended) {
      if (lastOffset >= offset && !this.#isOpenBefore(producerId, firstOffset)) {
        this.#open.set(producerId, firstOffset)
      }
    }
    this.#ended = this.#ended.filter(({ lastOffset }) => lastOffset < offset)
    for (const [producerId, firstOffset] of this.#open) {
      if (firstOffset >= offset) this.#open.delete(producerId)
    }
    for (const [producerId, written] of this.#sequences) {
      const kept = written.filter((record) => record.offset < offset)
      this.#sequences.set(producerId, kept)
    }
  }

  #isOpenBefore(producerId: number, offset: number): boolean {
    return (this.#open.get(producerId) ?? Number.POSITIVE_INFINITY) < offset
  }

  async #compare(): Promise<void> {
    const { logEndOffset } = this.#log
    const firstOpen = Math.min(logEndOffset, ...this.#open.values())
    expect(this.#log.lastStableOffset(logEndOffset)).toBe(firstOpen)
    const from = this.#random.below(logEndOffset + 1)
    const to = from + this.#random.below(logEndOffset - from + 1)
    const expected = this.#ended
      .filter(({ aborted, firstOffset, lastOffset }) => {
        return aborted && lastOffset >= from && firstOffset < to
      })
      .sort((a, b) => a.firstOffset - b.firstOffset)
      .map(({ producerId, firstOffset }) => ({ producerId, firstOffset }))
    expect(await this.#log.abortedTransactions(from, to)).toEqual(expected)
  }
}
