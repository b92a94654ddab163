import { gzipSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Log } from '../../../../src/broker/log/log.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import {
  baseTimestampOf,
  deleteHorizonOf,
  HEADER_BYTES,
  isControl,
  lastOffsetOf,
  maxTimestampOf,
  recordCountOf,
} from '../../../../src/records/batch.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../../src/records/codecs/codec.ts'
import { recordsOf } from '../../../../src/records/decompress.ts'
import { stripRecords } from '../../../../src/records/filter-batch.ts'
import { damageOf } from '../../../../src/records/validate.ts'
import { batchOf as rawBatch, recordOf } from '../../../hostile/batches.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { CompactedLog, keyed, recordsIn } from './compacted-log.ts'
import {
  batchesIn,
  batchOf,
  checkpointText,
  memoryLog,
  readAll,
  testEnv,
  turn,
  until,
} from './harness.ts'
import { WindowsDisk } from './windows-disk.ts'

const HOUR_MS = 3_600_000
const FILLER = 'x'.repeat(400)

/** Every batch fills a segment. */
const small = { 'segment.bytes': '500', 'min.cleanable.dirty.ratio': '0' }

async function compactedLog(
  overrides: Record<string, string> = {},
  disk: MemoryDisk | SimulatedDisk = new MemoryDisk(),
  broker: Record<string, string> = {},
) {
  const env = testEnv(disk)
  const compacted = new CompactedLog(env, { ...small, ...overrides }, broker)
  await compacted.start()
  const put = async (...records: [string, string | null][]) => {
    compacted.append({ records: keyed(records), timestampMs: env.clock.now() })
    await turn()
  }
  /** Seals the segments written so far, so that they can be compacted. */
  const seal = async () => {
    for (let count = 0; count < 2; count++) await put([`filler-${count}`, FILLER])
  }
  const keys = async () =>
    (await recordsIn(compacted.log)).flatMap(({ key, offset }) =>
      key?.startsWith('filler') ? [] : [`${key}@${offset}`],
    )
  return { env, compacted, put, seal, keys }
}

function marker(producerId: number, committed: boolean): Buffer {
  const key = Buffer.alloc(4)
  key.writeInt16BE(committed ? 1 : 0, 2)
  return buildBatch({
    records: [{ key, value: Buffer.alloc(6) }],
    timestampMs: 1_700_000_000_000,
    control: true,
    transactional: true,
    producerId,
    producerEpoch: 0,
  })
}

describe('compaction', () => {
  it('keeps the latest record of each key at its offset', async () => {
    const { compacted, put, seal, keys } = await compactedLog()
    await put(['a', '1'], ['b', '1'], ['a', '2'])
    await put(['c', '1'], ['b', '2'])
    await seal()
    expect(await compacted.logs.cleanOne()).toBe(true)
    expect(await keys()).toEqual(['a@2', 'c@3', 'b@4'])
    expect(await compacted.logs.cleanOne()).toBe(false)
    await put(['a', '3'])
    await seal()
    expect(await compacted.logs.cleanOne()).toBe(true)
    expect(await keys()).toEqual(['c@3', 'b@4', 'a@7'])
  })

  it('replaces a segment whose predecessor is still open', async () => {
    const { compacted, put, seal, keys } = await compactedLog({}, new WindowsDisk())
    for (const value of ['1', '2', '3']) {
      await put(['a', value])
      await seal()
      // Opens the sealed segments.
      await keys()
      expect(await compacted.logs.cleanOne()).toBe(true)
    }
    expect(await keys()).toEqual(['a@6'])
  })

  it('removes no record because of a later one that is truncated in the meantime', async () => {
    const held: (() => void)[] = []
    const isHeld = (path: string) => path.endsWith('.log.cleaned') && held.length === 0
    const disk = new SimulatedDisk({
      later: (run, _, path) => (isHeld(path) ? held.push(run) : setImmediate(run)),
    })
    const { compacted, put, seal, keys } = await compactedLog({}, disk)
    await put(['a', FILLER])
    await put(['a', FILLER])
    await seal()
    const cleaned = compacted.logs.cleanOne()
    await until(() => held.length > 0)
    await compacted.log.truncateTo(1)
    await put(['b', FILLER])
    for (const run of held) run()
    expect(await cleaned).toBe(false)
    expect(await keys()).toEqual(['a@0', 'b@1'])
    await put(['a', FILLER])
    await seal()
    expect(await compacted.logs.cleanOne()).toBe(true)
    expect(await keys()).toEqual(['b@1', 'a@2'])
  })

  it('starts anew behind a truncation, even if it had nothing to remove before', async () => {
    const held: (() => void)[] = []
    const isHeld = (path: string) => path.endsWith('2.log.cleaned') && held.length === 0
    const disk = new SimulatedDisk({
      later: (run, _, path) => (isHeld(path) ? held.push(run) : setImmediate(run)),
    })
    const { compacted, put, seal, keys } = await compactedLog({}, disk)
    await put(['a', FILLER])
    await put(['b', FILLER])
    await seal()
    const cleaned = compacted.logs.cleanOne()
    await until(() => held.length > 0)
    await compacted.log.truncateTo(1)
    for (const run of held) run()
    await cleaned
    for (let count = 0; count < 2; count++) await put(['a', FILLER])
    await seal()
    await compacted.cleanAll()
    expect(await keys()).toEqual(['a@2'])
  })

  it('that waits for disk space does not prevent retention from freeing some', async () => {
    const disk = new SimulatedDisk({})
    const overrides = { 'cleanup.policy': 'compact,delete', 'retention.bytes': '1000' }
    const { env, compacted, put, seal } = await compactedLog(overrides, disk)
    for (let count = 0; count < 4; count++) await put(['a', FILLER])
    await seal()
    const full = disk.inject({ operation: 'rename', path: /cleaned$/, code: 'ENOSPC' })
    let isOver = false
    const cleaned = compacted.logs.cleanOne().finally(() => {
      isOver = true
    })
    await until(() => env.lines.length > 0)
    await compacted.logs.applyRetention()
    full()
    await until(() => {
      env.clock.advance(1_000)
      return isOver
    })
    expect(await cleaned).toBe(true)
  })

  it('does not touch the active segment', async () => {
    const { compacted, put, keys } = await compactedLog({ 'segment.bytes': '100000' })
    await put(['a', '1'], ['a', '2'])
    await put(['a', '3'])
    expect(await compacted.logs.cleanOne()).toBe(false)
    expect(await keys()).toEqual(['a@0', 'a@1', 'a@2'])
  })

  it('merges segments that have become small', async () => {
    const { compacted, seal, put } = await compactedLog()
    for (let count = 0; count < 20; count++) await put(['a', FILLER])
    await seal()
    expect(compacted.log.segmentCount).toBe(22)
    await compacted.cleanAll()
    // All segments were full before, so only the second compaction can merge them.
    await put(['b', '1'])
    await seal()
    await compacted.cleanAll()
    expect(compacted.log.segmentCount).toBeLessThan(10)
    expect(await compacted.defects()).toEqual([])
  })

  it('keeps a tombstone for delete.retention.ms after the compaction that first found it', async () => {
    const { env, compacted, put, seal, keys } = await compactedLog({
      'delete.retention.ms': String(HOUR_MS),
    })
    await put(['a', '1'], ['z', '1'])
    await put(['a', null], ['b', '1'])
    await seal()
    env.clock.advance(5 * HOUR_MS)
    await compacted.cleanAll()
    expect(await keys()).toEqual(['z@1', 'a@2', 'b@3'])
    const batch = (await readAll(compacted.log)).find(({ lastOffset }) => lastOffset === 3)!
    expect(deleteHorizonOf(batch.bytes, 0)).toBe(env.clock.now() + HOUR_MS)
    expect(damageOf(batch.bytes)).toBeUndefined()
    expect(await compacted.defects()).toEqual([])

    env.clock.advance(HOUR_MS - 1)
    await put(['y', '1'])
    await seal()
    await compacted.cleanAll()
    expect(await keys()).toEqual(['z@1', 'a@2', 'b@3', 'y@6'])

    env.clock.advance(1)
    await put(['x', '1'])
    await seal()
    await compacted.cleanAll()
    expect(await keys()).toEqual(['z@1', 'b@3', 'y@6', 'x@9'])
    expect(await compacted.defects()).toEqual([])
  })

  it('keeps the last batch of a producer as a header', async () => {
    const { env, compacted, put, seal, keys } = await compactedLog()
    const sequenced = (value: string, baseSequence: number) =>
      batchOf([value], { producerId: 7, producerEpoch: 0, baseSequence })
    const key = `k${'same'.padEnd(10)}`.slice(0, 11)
    for (let sequence = 0; sequence < 3; sequence++) {
      compacted.log.append(sequenced('same      ', sequence), 'client', 0)
    }
    await put([key, 'newer'])
    await seal()
    await compacted.cleanAll()
    expect(await keys()).toEqual([`${key}@3`])
    const batches = await readAll(compacted.log)
    const headers = batches.filter(({ bytes }) => recordCountOf(bytes, 0) === 0)
    expect(headers.map(({ baseOffset }) => baseOffset)).toContain(2)
    for (const { bytes } of headers) expect(damageOf(bytes)).toBeUndefined()

    // Without snapshots, the producer state must come from the batches.
    await compacted.logs.close()
    for (const { name } of env.disk.list('/data/t-0')) {
      if (name.endsWith('.snapshot')) await env.disk.remove(`/data/t-0/${name}`)
    }
    await compacted.start()
    expect(compacted.log.append(sequenced('same      ', 2), 'client', 0)).toMatchObject({
      duplicate: true,
      baseOffset: 2,
    })
    expect(compacted.log.append(sequenced('same      ', 3), 'client', 0)).toMatchObject({
      errorCode: ErrorCode.NONE,
      duplicate: false,
    })
  })

  it('removes records of aborted transactions, and markers without remaining records', async () => {
    const { env, compacted, put, seal, keys } = await compactedLog({
      'delete.retention.ms': String(HOUR_MS),
      'segment.bytes': '1000',
    })
    const inTransaction = (producerId: number, keyAndValue: string, baseSequence: number) => {
      const transactional = { producerId, producerEpoch: 0, baseSequence, transactional: true }
      const records = keyed([[keyAndValue, FILLER]])
      compacted.append({ records, timestampMs: env.clock.now(), ...transactional })
    }
    inTransaction(1, 'a', 0)
    inTransaction(2, 'b', 0)
    inTransaction(1, 'b', 1)
    compacted.log.append(marker(1, false), 'coordinator', 0)
    compacted.log.append(marker(2, true), 'coordinator', 0)
    inTransaction(2, 'c', 1)
    inTransaction(1, 'd', 2)
    compacted.log.append(marker(1, true), 'coordinator', 0)
    await turn()
    // The transaction of producer 2 is open, so nothing from `c` on is stable.
    await seal()
    await compacted.cleanAll()
    expect(await keys()).toEqual(['b@1', 'c@5', 'd@6'])
    const markers = async () =>
      (await readAll(compacted.log)).flatMap(({ bytes, baseOffset }) =>
        isControl(bytes, 0) && recordCountOf(bytes, 0) > 0 ? [baseOffset] : [],
      )
    expect(await markers()).toEqual([3, 4, 7])
    // Only aborts whose marker is still in the log may be reported to consumers.
    expect(await compacted.log.abortedTransactions(0, 8)).toEqual([
      { producerId: 1, firstOffset: 0 },
    ])

    compacted.log.append(marker(2, false), 'coordinator', 0)
    for (let round = 0; round < 5; round++) {
      await put([`e${round}`, '1'])
      await seal()
      await compacted.cleanAll()
      env.clock.advance(2 * HOUR_MS)
    }
    // The marker of the first abort is gone. The last batch of producer 2 is kept as a header, and
    // with it its marker.
    expect(await markers()).toEqual([4, 7, 10])
    expect(await compacted.log.abortedTransactions(0, 11)).toEqual([
      { producerId: 2, firstOffset: 5 },
    ])
    expect(await keys()).toEqual(['b@1', 'd@6', 'e0@11', 'e1@14', 'e2@17', 'e3@20', 'e4@23'])
  })

  it('keeps tombstones and markers while a replica may lack them', async () => {
    const { env, compacted, put, seal, keys } = await compactedLog({ 'delete.retention.ms': '0' })
    let areAllInSync = false
    compacted.log.attach({ ...compacted.log.owner, areAllInSync: () => areAllInSync })
    for (const [baseSequence, value] of ['aborted', 'committed'].entries()) {
      const producer = { producerId: 1, producerEpoch: 0, baseSequence, transactional: true }
      compacted.append({
        records: keyed([['a', value]]),
        timestampMs: env.clock.now(),
        ...producer,
      })
      compacted.log.append(marker(1, value === 'committed'), 'coordinator', 0)
    }
    await put(['b', 'value'])
    await put(['b', null])
    const left = async () => {
      for (let round = 0; round < 3; round++) {
        await seal()
        await compacted.cleanAll()
        env.clock.advance(HOUR_MS)
      }
      const batches = await readAll(compacted.log)
      const aborts = batches.filter(({ baseOffset }) => baseOffset === 1)
      return [aborts.length, ...(await keys())]
    }
    expect(await left()).toEqual([1, 'a@2', 'b@5'])
    areAllInSync = true
    expect(await left()).toEqual([0, 'a@2'])
  })

  // As with offsets committed in transactions, all of which have the same epoch before transaction
  // version 2.
  it('removes the markers of a producer that writes without sequences', async () => {
    const { env, compacted, seal } = await compactedLog({
      'delete.retention.ms': String(HOUR_MS),
      'segment.bytes': '1000',
    })
    const commits = 20
    for (let count = 0; count < commits; count++) {
      const producer = { producerId: 1, producerEpoch: 0, transactional: true }
      compacted.log.append(batchOf(['offset'], producer), 'coordinator', 0)
      compacted.log.append(marker(1, true), 'coordinator', 0)
    }
    for (let round = 0; round < 3; round++) {
      await seal()
      await compacted.cleanAll()
      env.clock.advance(2 * HOUR_MS)
    }
    const left = (await readAll(compacted.log)).filter(({ lastOffset }) => lastOffset < 2 * commits)
    expect(left.at(-1)).toMatchObject({ lastOffset: 2 * commits - 1 })
    // The last commit with its marker, and possibly the last batch of a segment.
    expect(left.length).toBeLessThanOrEqual(3)
  })

  it('waits for min.compaction.lag.ms, and ignores the dirty ratio after max.compaction.lag.ms', async () => {
    const young = await compactedLog({ 'min.compaction.lag.ms': String(HOUR_MS) })
    await young.put(['a', '1'], ['a', '2'])
    await young.seal()
    expect(await young.compacted.logs.cleanOne()).toBe(false)
    // The wall clock alone, so that no timer starts another cleaner at the same time.
    young.env.clock.wallClockShiftMs += HOUR_MS + 1
    expect(await young.compacted.logs.cleanOne()).toBe(true)
    expect(await young.keys()).toEqual(['a@1'])

    const overdue = await compactedLog({
      'min.cleanable.dirty.ratio': '1',
      'max.compaction.lag.ms': String(HOUR_MS),
    })
    await overdue.put(['a', '1'], ['a', '2'])
    await overdue.seal()
    expect(await overdue.compacted.logs.cleanOne()).toBe(false)
    overdue.env.clock.wallClockShiftMs += HOUR_MS + 1
    expect(await overdue.compacted.logs.cleanOne()).toBe(true)
    expect(await overdue.keys()).toEqual(['a@1'])
  })

  it('waits for min.compaction.lag.ms also if the records have no timestamps', async () => {
    const { env, compacted, seal, keys } = await compactedLog({
      'min.compaction.lag.ms': String(HOUR_MS),
    })
    for (const value of ['1', '2']) {
      compacted.append({ records: keyed([['a', value]]), timestampMs: -1 })
    }
    await seal()
    await compacted.cleanAll()
    expect(await keys()).toEqual(['a@0', 'a@1'])
    env.clock.wallClockShiftMs += HOUR_MS + 1
    await compacted.cleanAll()
    expect(await keys()).toEqual(['a@1'])
  })

  it('keeps the time of the last append for the retention of records without timestamps', async () => {
    const { env, compacted, seal, keys } = await compactedLog({
      'cleanup.policy': 'compact,delete',
      'retention.ms': String(HOUR_MS),
    })
    compacted.append({ records: keyed([['a', '1']]), timestampMs: -1 })
    env.clock.wallClockShiftMs += HOUR_MS
    compacted.append({ records: keyed([['a', '2']]), timestampMs: -1 })
    await seal()
    await compacted.cleanAll()
    await compacted.log.applyRetention(env.clock.now() + HOUR_MS)
    expect(await keys()).toEqual(['a@1'])
  })

  it('checkpoints the compacted offset in the format of Kafka, never above a truncation', async () => {
    const { env, compacted, put, seal } = await compactedLog()
    await put(['a', '1'], ['a', '2'])
    await seal()
    await compacted.cleanAll()
    const noted = () => checkpointText(env.disk, '/data/cleaner-offset-checkpoint')
    expect(noted()).toBe('0\n1\nt 0 3\n')
    await compacted.log.truncateTo(2)
    expect(noted()).toBe('0\n1\nt 0 2\n')
    await compacted.logs.close()
    await compacted.start()
    for (let count = 0; count < 3; count++) await put(['a', FILLER])
    await compacted.cleanAll()
    expect((await recordsIn(compacted.log)).map(({ offset }) => offset)).toEqual([3, 4])
  })

  it('removes old records without a key, while new ones are refused', async () => {
    const { compacted, seal } = await compactedLog()
    const keyless = buildBatch({ records: [{ key: null, value: null }], timestampMs: 0 })
    expect(compacted.log.append(keyless, 'client', 0)).toMatchObject({
      errorCode: ErrorCode.INVALID_RECORD,
    })
    compacted.log.append(keyless, 'coordinator', 0)
    await turn()
    await seal()
    await compacted.cleanAll()
    expect((await recordsIn(compacted.log)).map(({ offset }) => offset)).toEqual([1, 2])
  })

  it('leaves only its own records to lookups by timestamp, also with LogAppendTime', async () => {
    const { env, compacted, put, seal } = await compactedLog({
      'message.timestamp.type': 'LogAppendTime',
    })
    const startMs = env.clock.now()
    await put(['a', 'old'], ['b', 'new'])
    env.clock.advance(1_000)
    await put(['a', 'new'])
    await seal()
    await compacted.cleanAll()
    const found = await compacted.log.lookups.offsetForTimestamp(
      startMs,
      compacted.log.logEndOffset,
    )
    expect(found).toMatchObject({ offset: 1, timestampMs: startMs })
  })

  it('also deletes by age if the policy is compact,delete', async () => {
    const { env, compacted, put, seal, keys } = await compactedLog({
      'cleanup.policy': 'compact,delete',
      'retention.ms': String(HOUR_MS),
    })
    await put(['a', '1'], ['a', '2'])
    await seal()
    await compacted.cleanAll()
    env.clock.advance(2 * HOUR_MS)
    await put(['b', '1'])
    expect(await compacted.logs.applyRetention()).toBeGreaterThan(0)
    expect(await keys()).toEqual(['b@4'])
  })

  it('costs no records if somebody removes the checkpoints while the broker is down', async () => {
    const disk = new SimulatedDisk({ seed: 1 })
    const { compacted, put, seal, keys } = await compactedLog({}, disk)
    for (const value of ['1', '2', '3']) await put(['a', value])
    await seal()
    await compacted.cleanAll()
    disk.killProcess()
    for (const file of disk.files()) if (file.endsWith('checkpoint')) await disk.remove(file)
    await compacted.start()
    expect(await keys()).toEqual(['a@2'])
  })

  it('leaves a damaged log unchanged', async () => {
    const { env, compacted, put, seal } = await compactedLog()
    await put(['a', '1'], ['a', '2'])
    await seal()
    const file = env.disk.open('/data/t-0/00000000000000000000.log', 'existing')
    file.writeSync(Buffer.of(0xff), 70)
    expect(await compacted.logs.cleanOne()).toBe(false)
    expect(env.lines.at(-1)?.message).toContain('stored batches are damaged')
    expect(await compacted.logs.cleanOne()).toBe(false)
    expect(compacted.log.compaction.isUncleanable).toBe(true)
    expect(env.disk.list('/data/t-0').filter(({ name }) => name.includes('.cleaned'))).toEqual([])
  })

  const record = (key: string, offsetDelta: number) =>
    recordOf({ key: Buffer.from(key), value: Buffer.from('unread') }, offsetDelta)

  it.each([
    ['is not gzip', Buffer.from('junk'), 'gzip: incorrect header check', []],
    [
      'has more records than it declares',
      gzipSync(Buffer.concat([record('a', 0), record('gone', 1)])),
      'unexpected bytes after the last record',
      ['gone@4'],
    ],
    ['has an offset of a later one', gzipSync(record('a', 5)), 'offset of a record', ['gone@4']],
  ])('keeps a batch that %s, reports it, and goes on', async (_name, payload, reason, held) => {
    const overrides = { 'delete.retention.ms': '0' }
    const { env, compacted, put, seal } = await compactedLog(overrides)
    await put(['a', '1'], ['b', '1'])
    const fields = { attributes: 1, payload, recordCount: 1, lastOffsetDelta: 0 }
    // As a broker without validation stores it.
    compacted.log.append(
      rawBatch([], { timestampMs: env.clock.now(), ...fields }),
      'coordinator',
      0,
    )
    await put(['b', '2'], ['gone', null])
    // The second compaction may remove the tombstone.
    for (let round = 0; round < 2; round++) {
      await seal()
      await compacted.cleanAll()
    }
    const left: string[] = []
    for (const { bytes, baseOffset } of await readAll(compacted.log)) {
      if (bytes.subarray(HEADER_BYTES).equals(payload)) left.push(`unreadable@${baseOffset}`)
      else {
        const cursor = recordsOf(bytes, 0, DEFAULT_DECOMPRESSION_LIMITS)
        while (cursor.next()) left.push(`${cursor.key()}@${baseOffset + cursor.offsetDelta}`)
      }
    }
    expect(left.filter((each) => !each.startsWith('filler'))).toEqual([
      'a@0',
      'unreadable@2',
      'b@3',
      ...held,
    ])
    expect(env.lines.at(-1)).toMatchObject({
      message: expect.stringContaining('a batch cannot be read'),
      fields: { topic: 't', partition: 0, offset: 2, reason: expect.stringContaining(reason) },
    })
  })

  it('does not disturb consumers', { tags: 'system' }, async () => {
    const { compacted, put, seal } = await compactedLog({}, new SimulatedDisk({}))
    for (let count = 0; count < 30; count++) await put(['a', FILLER], [`b${count}`, '1'])
    await seal()
    const { log } = compacted
    let isCleaning = true
    const cleaning = compacted.cleanAll().then(() => {
      isCleaning = false
    })
    let rounds = 0
    while (isCleaning) {
      const keys = new Set((await recordsIn(log)).map(({ key }) => key))
      for (let count = 0; count < 30; count++) expect(keys).toContain(`b${count}`)
      await turn()
      rounds++
    }
    await cleaning
    expect(rounds).toBeGreaterThan(3)
    expect((await recordsIn(log)).filter(({ key }) => key === 'a')).toHaveLength(1)
  })

  it.each([
    ['a time', (log: Log) => log.lookups.offsetForTimestamp(1, 4)],
    ['the largest time', (log: Log) => log.lookups.offsetOfMaxTimestamp(2)],
  ])('hides no record from a lookup of %s during the rebuild of an index', async (_, lookUp) => {
    let isHolding = false
    let letGo: (() => void) | undefined
    const disk = new SimulatedDisk({
      later: (run, operation) => {
        if (isHolding && operation === 'read') {
          isHolding = false
          letGo = run
        } else setImmediate(run)
      },
    })
    const { compacted, put, seal } = await compactedLog({}, disk)
    await put(['a', '1'], ['a', FILLER])
    await seal()
    await compacted.logs.close()
    await disk.remove('/data/t-0/00000000000000000000.index')
    await compacted.start()
    isHolding = true
    const found = lookUp(compacted.log)
    await until(() => letGo !== undefined)
    await compacted.cleanAll()
    letGo?.()
    expect(await found).toMatchObject({ offset: 1 })
  })

  // kafkajs (2.2) takes a response without records for the end of the log.
  it('leaves no read without records before the end of the log', async () => {
    const { compacted, put, seal } = await compactedLog()
    for (let count = 0; count < 10; count++) await put(['a', FILLER])
    await seal()
    await compacted.cleanAll()
    const { log } = compacted
    let offset = 0
    let responses = 0
    while (offset < log.logEndOffset) {
      const slice = await log.read(offset, 100, log.logEndOffset, true)
      const batches = batchesIn(slice.chunks)
      expect(batches.some(({ bytes }) => recordCountOf(bytes, 0) > 0)).toBe(true)
      expect(batches.at(-1)?.lastOffset).toBe(slice.nextOffset - 1)
      offset = slice.nextOffset
      responses++
    }
    expect(responses).toBe(3)
    // The following records do not fit, and the fetch already has data of another partition.
    expect(await log.read(0, 100, log.logEndOffset, false)).toMatchObject({ sizeBytes: 0 })
  })

  it('leaves records readable after tens of thousands of empty batches', {
    tags: 'system',
  }, async () => {
    const log = await memoryLog()
    for (let offset = 0; offset < 50_000; offset++) {
      const header = stripRecords(batchOf(['a'], { baseOffset: offset, leaderEpoch: 0 }), 0)
      log.append(header, 'replication', 0)
    }
    const records = batchOf(['b'])
    log.append(records, 'client', 0)
    log.append(batchOf(['c']), 'client', 0)
    await log.flush()
    for (const maxBytes of [1, 100_000, 10_000_000]) {
      const slice = await log.read(0, maxBytes, log.logEndOffset, true)
      const isAll = maxBytes > 50_000 * HEADER_BYTES
      expect(slice.nextOffset).toBe(isAll ? 50_002 : 50_001)
      expect(slice.sizeBytes).toBe(50_000 * HEADER_BYTES + (isAll ? 2 : 1) * records.length)
    }
  })

  it('fails on a full disk, and succeeds when there is space again', async () => {
    const env = testEnv(new SimulatedDisk({}))
    const compacted = new CompactedLog(env, small)
    await compacted.start()
    const write = async (key: string) => {
      compacted.append({ records: keyed([[key, FILLER]]), timestampMs: env.clock.now() })
      await compacted.log.flush()
    }
    for (let count = 0; count < 5; count++) await write('a')
    const healed = env.disk.inject({ operation: 'write', path: /cleaned/, code: 'ENOSPC' })
    expect(await compacted.logs.cleanOne()).toBe(false)
    expect(env.disk.files().filter((name) => name.includes('.cleaned'))).toEqual([])
    healed()
    expect(await compacted.logs.cleanOne()).toBe(true)
    expect(await compacted.defects()).toEqual([])
    expect((await readAll(compacted.log)).at(-1)).toMatchObject({ lastOffset: 4 })
    expect(env.disk.list('/data/t-0').map(({ name }) => name)).not.toContain('.swap')
  })

  it('of a log that does not fit on the disk does not keep other logs waiting', async () => {
    const disk = new SimulatedDisk({})
    const { env, compacted, put, seal } = await compactedLog({}, disk, {
      'log.cleaner.enable': 'false',
    })
    const { config } = compacted.log
    const other = await compacted.logs.create('u', 0, 'other', {
      config: () => config,
      flushPolicy: () => 'os',
      onProgress: () => undefined,
    })
    const writeToOther = async () => {
      const timestampMs = env.clock.now()
      for (let count = 0; count < 3; count++)
        other.append(batchOf(['a'], { timestampMs }), 'client', 0)
      for (let count = 0; count < 2; count++) {
        other.append(buildBatch({ records: keyed([['filler', FILLER]]), timestampMs }), 'client', 0)
        await turn()
      }
    }
    for (const value of ['1', '2', '3']) await put(['a', value])
    await seal()
    await writeToOther()
    const healed = disk.inject({ operation: 'write', path: /t-0.*cleaned/, code: 'ENOSPC' })
    expect(await compacted.logs.cleanOne()).toBe(false)
    expect(await compacted.logs.cleanOne()).toBe(true)
    expect(await recordsIn(other)).toHaveLength(3)
    expect(await compacted.logs.cleanOne()).toBe(false)
    // Another one that fails for a moment does not wait for this one to succeed.
    await writeToOther()
    const otherHealed = disk.inject({ operation: 'write', path: /u-0.*cleaned/, code: 'ENOSPC' })
    env.clock.advance(1_000)
    expect(await compacted.logs.cleanOne()).toBe(false)
    otherHealed()
    env.clock.advance(1_000)
    expect(await compacted.logs.cleanOne()).toBe(false)
    expect(await compacted.logs.cleanOne()).toBe(true)
    healed()
    // It gets another turn even if the others always have something to compact.
    await writeToOther()
    env.clock.advance(3_600_000)
    const before = (await recordsIn(compacted.log)).length
    expect(await compacted.logs.cleanOne()).toBe(true)
    expect((await recordsIn(compacted.log)).length).toBeLessThan(before)
    expect(await compacted.defects()).toEqual([])
  })

  it.each(['continues', 'is closed'])(
    'waits for a file descriptor during the swap of segments, and %s',
    async (how) => {
      const disk = new SimulatedDisk({})
      const { env, compacted, put, seal, keys } = await compactedLog({}, disk)
      await put(['a', '1'], ['b', '1'], ['a', '2'])
      await seal()
      let none: (() => void) | undefined
      disk.onOperation = () => {
        const isBegun = disk.files().some((file) => file.endsWith('.log.swap'))
        if (isBegun) none ??= disk.inject({ operation: 'syncDirectory', code: 'EMFILE' })
      }
      let isOver = false
      const cleaning = compacted.logs.cleanOne().finally(() => {
        isOver = true
      })
      await until(() => none !== undefined)
      for (let turns = 0; turns < 10; turns++) await turn()
      expect(compacted.logs.directories[0]?.offline).toBeUndefined()
      const closed = how === 'is closed' ? compacted.logs.close() : undefined
      if (closed === undefined) none?.()
      await until(() => {
        env.clock.advance(1_000)
        return isOver
      })
      none?.()
      await Promise.all([cleaning, closed])
      expect(compacted.logs.directories[0]?.offline).toBeUndefined()
      if (closed !== undefined) await compacted.start()
      expect(await keys()).toEqual(['b@1', 'a@2'])
      expect(await compacted.defects()).toEqual([])
    },
  )

  it('does not prevent a broker with a full disk from stopping', async () => {
    const disk = new SimulatedDisk({})
    const { env, compacted, put } = await compactedLog({}, disk)
    for (let count = 0; count < 2; count++) await put(['a', FILLER])
    disk.inject({ operation: 'write', code: 'ENOSPC' })
    await put(['a', FILLER])
    env.clock.advance(15_000)
    await turn()
    await compacted.logs.close()
    expect(compacted.log.isClean).toBe(false)
  })

  it('ends when the topic is deleted', async () => {
    const { env, compacted, put, seal } = await compactedLog({}, new SimulatedDisk({}))
    for (let count = 0; count < 30; count++) await put(['a', FILLER])
    await seal()
    const cleaning = compacted.logs.cleanOne()
    await turn()
    await compacted.logs.delete(compacted.log)
    expect(await cleaning).toBe(false)
    expect(env.lines.filter(({ level }) => level === 'error')).toEqual([])
    expect(compacted.logs.directories[0]?.offline).toBeUndefined()
  })

  it.each([1, 2, 3, 4])('recompresses with the codec of the batch (%i)', async (codecId) => {
    const { env, compacted, put, seal } = await compactedLog({ 'segment.bytes': '30000' })
    const records = keyed(Array.from({ length: 50 }, (_, index) => [`k${index % 20}`, FILLER]))
    compacted.append({ records, timestampMs: env.clock.now() }, codecId)
    await put(['k0', null])
    for (let count = 0; count < 80; count++) await seal()
    await compacted.cleanAll()
    expect(await compacted.defects()).toEqual([])
    const [first] = await readAll(compacted.log)
    expect(lastOffsetOf(first!.bytes, 0)).toBe(49)
    expect(recordCountOf(first!.bytes, 0)).toBe(19)
    expect(maxTimestampOf(first!.bytes, 0)).toBe(env.clock.now())
    expect(baseTimestampOf(first!.bytes, 0)).toBe(env.clock.now())
  })
})
