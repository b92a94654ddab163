import { expect } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  baseOffsetOf,
  isControl,
  isTransactional,
  producerIdOf,
  recordTimestampOf,
} from '../../../../../src/records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../../../src/records/codecs/codec.ts'
import { recordsOf } from '../../../../../src/records/decompress.ts'
import { readMarker } from '../../../../../src/records/transaction-marker.ts'
import type { SeededRandom } from '../../../../sim/seeded-random.ts'
import { readAll } from '../harness.ts'
import { GZIP, Indexed, record } from './indexed.ts'

const KEYS = ['', 'a', 'b', 'c', 'ab', 'abcd', 'abcde', 'account-0123456789']
const PRODUCERS = [1, 2, 3]

interface Scanned {
  readonly key: string
  readonly offset: number
  readonly timestampMs: number
  readonly value: string | null
  /** Shared by the records of a transaction. */
  readonly fate: { state: 'committed' | 'open' | 'aborted'; markerOffset: number }
}

/** The model: all that a scan of the whole log says. */
async function scan({ log }: Indexed): Promise<Scanned[]> {
  await log.written()
  const open = new Map<number, Scanned['fate']>()
  const records: Scanned[] = []
  for (const { bytes, lastOffset } of await readAll(log)) {
    const producerId = producerIdOf(bytes, 0)
    if (isControl(bytes, 0)) {
      const marker = readMarker(bytes, 0)
      const state = marker?.committed ? 'committed' : 'aborted'
      Object.assign(open.get(producerId) ?? {}, { state, markerOffset: lastOffset })
      open.delete(producerId)
      continue
    }
    if (isTransactional(bytes, 0) && !open.has(producerId)) {
      open.set(producerId, { state: 'open', markerOffset: Infinity })
    }
    const fate = open.get(producerId) ?? { state: 'committed', markerOffset: -1 }
    for (const cursor = recordsOf(bytes, 0, DEFAULT_DECOMPRESSION_LIMITS); cursor.next();) {
      records.push({
        key: String(cursor.key()),
        offset: baseOffsetOf(bytes, 0) + cursor.offsetDelta,
        timestampMs: recordTimestampOf(bytes, 0, cursor.timestampDelta),
        value: cursor.value()?.toString() ?? null,
        fate,
      })
    }
  }
  return records.filter(({ offset }) => offset >= log.logStartOffset)
}

function offsetToExpect(last: Scanned | undefined): number {
  return last === undefined || last.value === null ? -1 : last.offset
}

/** Random operations on a log, after which the index must say what a scan says. */
class Walk {
  readonly #it: Indexed
  readonly #random: SeededRandom
  readonly #isCompacted: boolean
  #count = 0

  constructor(indexed: Indexed, isCompacted: boolean) {
    this.#it = indexed
    this.#random = indexed.world.random.fork()
    this.#isCompacted = isCompacted
  }

  async run(steps: number): Promise<void> {
    const it = this.#it
    const random = this.#random
    const changes = [
      () => this.#truncate(),
      () => this.#trim(),
      () => this.#trim(),
      () => this.#restart(),
      () => this.#restart(),
      () => this.#runOlderRelease(),
      () => this.#switchOffAndOn(),
      () => this.#move(),
      () => this.#damage(),
      () => it.settle(),
    ]
    for (let step = 0; step < steps; step++) {
      await this.#write()
      await random.pick(changes)()
      await this.#write()
      if (random.oneIn(2)) await this.#compare()
    }
    await this.#compare()
    expect(it.linesWith(' error ')).toEqual([])
  }

  async #write(): Promise<void> {
    const it = this.#it
    const random = this.#random
    for (let left = random.below(40); left > 0; left--) {
      const records = Array.from({ length: 1 + random.below(random.oneIn(10) ? 150 : 4) }, () => ({
        timestampMs: it.clock.now() - random.below(1_000),
        ...record(random.pick(KEYS), random.oneIn(6) ? null : `${this.#count++}`),
      }))
      const codec = random.oneIn(8) ? GZIP : 0
      const producerId = random.pick(PRODUCERS)
      const last = it.log.producers().find((known) => known.producerId === producerId)
      const baseSequence = (last?.lastSequence ?? -1) + 1
      const producer = { producerId, producerEpoch: 0, baseSequence, transactional: true }
      if (random.oneIn(4)) it.end(producerId, random.oneIn(2))
      else it.append(records, { codec, ...(random.oneIn(3) ? producer : {}) })
      if (random.oneIn(3)) await it.world.sleep(random.below(30))
    }
  }

  #someOffset(): number {
    const { logStartOffset, logEndOffset } = this.#it.log
    return logStartOffset + this.#random.below(logEndOffset - logStartOffset + 1)
  }

  async #truncate(): Promise<void> {
    const it = this.#it
    const offset = Math.max(this.#someOffset(), this.#someOffset())
    await (this.#random.oneIn(6) ? it.log.restartAt(offset) : it.log.truncateTo(offset))
    it.epoch++
  }

  async #trim(): Promise<void> {
    const it = this.#it
    if (this.#isCompacted) {
      for (const producerId of PRODUCERS) it.end(producerId, this.#random.oneIn(2))
      // The second pass removes the tombstones.
      for (let pass = this.#random.below(3); pass >= 0; pass--) {
        it.append([record('a', 'x'.repeat(1_500))])
        it.append([record('a', 'x'.repeat(1_500))])
        await it.world.sleep(50)
        await it.logs.cleanOne()
      }
    } else if (this.#random.oneIn(2)) await it.logs.applyRetention()
    else await it.log.advanceLogStart(Math.min(this.#someOffset(), this.#someOffset()))
  }

  async #restart(): Promise<void> {
    await this.#it.stop(this.#random.pick(['clean', 'process', 'power'] as const))
    await this.#it.start()
  }

  async #runOlderRelease(): Promise<void> {
    const it = this.#it
    await it.stop()
    await it.start(false)
    if (this.#random.oneIn(2)) await this.#truncate()
    await this.#write()
    await this.#trim()
    await this.#restart()
  }

  async #switchOffAndOn(): Promise<void> {
    this.#it.configure({ 'ottla.key.index': 'false' })
    if (this.#random.oneIn(2)) await this.#write()
    this.#it.configure({ 'ottla.key.index': 'true' })
  }

  async #move(): Promise<void> {
    const it = this.#it
    const { log, logs } = it
    await logs.moves.begin(log, logs.directories.find((one) => one !== logs.directoryOf(log))!)
    await this.#write()
    await it.until('the log has moved', () => it.log !== log && it.log.isOpen)
  }

  async #damage(): Promise<void> {
    const it = this.#it
    const random = this.#random
    await it.stop()
    const path = it.files.length > 0 ? random.pick(it.files) : undefined
    if (path !== undefined && random.oneIn(3)) await it.disk.remove(path)
    else if (path !== undefined) it.disk.flipBit(path, random.below(it.disk.sizeOf(path)), 3)
    await it.start()
  }

  /** Repeats a look-up that has found damage. */
  async #untilAnswered<Answer>(ask: () => Promise<Answer> | Answer | undefined): Promise<Answer> {
    for (let tries = 0; tries < 3; tries++) {
      await this.#it.ready()
      const answer = await Promise.resolve(ask()).catch((error) => {
        if (error.code !== ErrorCode.KAFKA_STORAGE_ERROR) throw error
      })
      if (answer !== undefined) return answer
    }
    throw new Error('the index does not answer')
  }

  async #compare(): Promise<void> {
    const it = this.#it
    const random = this.#random
    await it.ready()
    const all = await scan(it)
    const highWatermark = it.log.logEndOffset
    for (const key of KEYS) {
      const ofKey = all.filter((one) => one.key === key && one.fate.state !== 'aborted')
      const visible = ofKey.filter(({ fate }) => fate.markerOffset < highWatermark)
      const query = {
        maxRecords: random.pick([1, 3, 1e6]),
        oldestFirst: random.oneIn(2),
        fromOffset: random.oneIn(3) ? this.#someOffset() : 0,
        beforeOffset: random.oneIn(3) ? this.#someOffset() : Infinity,
        asOfMs: random.oneIn(3) && all.length > 0 ? random.pick(all).timestampMs : Infinity,
      }
      const selected = visible
        .filter(({ offset }) => offset >= query.fromOffset && offset < query.beforeOffset)
        .filter(({ timestampMs }) => timestampMs <= query.asOfMs)
      if (!query.oldestFirst) selected.reverse()
      const page = await this.#untilAnswered(() => it.read(key, query))
      const told = ({ offset, value }: { offset: number; value: unknown }) => `${offset} ${value}`
      expect({ ...page, records: page.records.map(told) }, JSON.stringify({ key, query })).toEqual({
        records: selected.slice(0, query.maxRecords).map(told),
        hasMore: selected.length > query.maxRecords,
        expectedOffset: offsetToExpect(visible.at(-1)),
      })
      const message = await this.#untilAnswered(() => {
        const refusal = it.append([record(key, 'never', 1e12)])
        return refusal.errorCode === ErrorCode.INVALID_RECORD ? refusal.message : undefined
      })
      const last = ofKey.at(-1)
      const cause = last?.fate.state === 'open' ? 'open transaction' : `is ${offsetToExpect(last)}$`
      expect(message).toMatch(new RegExp(cause))
    }
  }
}

export function walkWithModel(seed: number, steps: number): Promise<void> {
  const isCompacted = seed % 2 === 0
  const overrides = {
    'segment.bytes': '3000',
    ...(isCompacted
      ? {
          'cleanup.policy': 'compact',
          'delete.retention.ms': '0',
          'min.cleanable.dirty.ratio': '0',
        }
      : { 'retention.bytes': '30000' }),
  }
  const script = (indexed: Indexed) => {
    indexed.flushPolicy = seed % 3 === 0 ? 'os' : 'sync'
    return new Walk(indexed, isCompacted).run(steps)
  }
  return Indexed.run(overrides, script, seed)
}
