import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { Tables } from '../../../../../src/broker/log/keys/tables.ts'
import { admit } from '../../../../../src/broker/log/writing/append-check.ts'
import {
  conflictIn,
  conflictMessage,
  EXPECTED_OFFSET_HEADER,
  inTransactionMessage,
} from '../../../../../src/records/expected-offset.ts'
import { partitionOfKey } from '../../../../../src/records/key-partition.ts'
import { GZIP, Indexed, record } from './indexed.ts'

const { NONE, INVALID_RECORD, KAFKA_STORAGE_ERROR } = ErrorCode
const producer = (producerId: number, baseSequence: number, transactional = false) => {
  return { producerId, producerEpoch: 0, baseSequence, transactional }
}

describe('a conditional append', () => {
  it.each([0, GZIP])('is stored only if it expects the last record (codec %i)', (codec) =>
    Indexed.run({}, async (t) => {
      expect(t.append([record('a', 'v', -1)], { codec }).baseOffset).toBe(0)
      t.append([record('b')])
      expect(t.append([record('a', 'v', -1)], { codec })).toMatchObject({
        errorCode: INVALID_RECORD,
        message: conflictMessage(-1, 0),
        recordErrors: [{ batchIndex: 0, message: conflictMessage(-1, 0) }],
      })
      expect(t.append([record('a', 'v', 1)], { codec }).errorCode).toBe(INVALID_RECORD)
      expect(t.append([record('a', 'v', 0)], { codec }).baseOffset).toBe(2)
      expect(t.log.keyIndex?.conflictCount).toBe(2)
    }),
  )

  it('counts the earlier records of its batch, unless they conflict, and names every conflict', () =>
    Indexed.run({}, async (t) => {
      const records = [record('a', 'v', 5), record('a', 'v', -1), record('a', 'v', -1), record('b')]
      const { message, recordErrors } = t.append(records)
      expect(recordErrors?.map(({ batchIndex }) => batchIndex)).toEqual([0, 2])
      expect(recordErrors?.[1]?.message).toMatch(/is 1, counting an earlier record of this batch/)
      expect(conflictIn(message ?? '')).toMatchObject({ currentOffset: -1 })
      expect(t.log.logEndOffset).toBe(0)
      const chain = [record('a', 'v', -1), record('a'), record('a', null, 1), record('a', 'v', -1)]
      expect(t.append(chain).errorCode).toBe(NONE)
    }))

  it('is no conflict when it is retried, also after a power cut', () =>
    Indexed.run({}, async (t) => {
      const send = () => t.append([record('a', 'v', -1)], producer(7, 0))
      send()
      expect(send()).toMatchObject({ errorCode: NONE, duplicate: true, baseOffset: 0 })
      await t.settle()
      await t.stop('power')
      await t.start()
      expect(send()).toMatchObject({ errorCode: NONE, duplicate: true, baseOffset: 0 })
    }))

  it('is no conflict when it is resent in a new epoch, as librdkafka does', () =>
    Indexed.run({}, async (t) => {
      const timestampMs = t.clock.now()
      const send = (key: string, value: string, producerEpoch: number, baseSequence: number) =>
        t.append([record(key, value, -1)], {
          producerId: 7,
          producerEpoch,
          baseSequence,
          timestampMs,
        })
      send('a', 'first', 0, 0)
      send('b', 'first', 0, 1)
      await t.settle()
      await t.stop('process')
      await t.start()
      await t.ready()
      expect(send('b', 'first', 1, 0)).toMatchObject({
        errorCode: ErrorCode.DUPLICATE_RESOURCE,
        message: expect.stringMatching(/from offset 1 on/),
      })
      expect(send('b', 'other', 1, 0).errorCode).toBe(INVALID_RECORD)
      // Writers that share a producer and send equal records have plain conflicts.
      expect(send('a', 'first', 0, 2).errorCode).toBe(INVALID_RECORD)
      expect(send('a', 'first', 1, 0).errorCode).toBe(INVALID_RECORD)
      expect(t.log.logEndOffset).toBe(2)
    }))

  it('is not taken for a retry if it only has the sequence of a stored batch', () =>
    Indexed.run({}, async (t) => {
      const { OUT_OF_ORDER_SEQUENCE_NUMBER: OUT_OF_ORDER } = ErrorCode
      t.append([record('a', 'v', -1)], producer(7, 0))
      for (const other of [record('a', 'v', 0), record('a', 'w', -1), record('b', 'v', -1)]) {
        expect(t.append([other], producer(7, 0)).errorCode).toBe(OUT_OF_ORDER)
      }
      const later = { timestampMs: t.clock.now() + 1_000, ...producer(7, 0) }
      expect(t.append([record('a', 'v', -1)], later).duplicate).toBe(true)
      const send = () => t.append([record('b', 'v', -1)], producer(8, 0, true))
      expect([send().duplicate, send().duplicate]).toEqual([false, true])
      t.end(8, false)
      expect(send().errorCode).toBe(OUT_OF_ORDER)
    }))

  it('has its keys looked up in turns if the disk is slow, and sees what happens meanwhile', () =>
    Indexed.run({ 'segment.bytes': '500' }, async (t) => {
      t.append([record('held')], producer(7, 0, true))
      await t.fill(40, 40)
      const keys = Array.from({ length: 10 }, (_, index) => record(`k${index}`, 'v', index + 1))
      const batch = t.batch([...keys, record('held', 'v', -1)])
      admit(batch, t.log.appends.currentRules())
      let slowMs = 0
      vi.spyOn(t.clock, 'monotonicMs').mockImplementation(() => t.world.nowMs + slowMs++)
      const work = t.log.keyIndex?.batches.lookAhead(batch)
      expect(work).toBeInstanceOf(Promise)
      await work
      t.append([record('k3')])
      t.end(7, false)
      await t.log.advanceLogStart(2)
      const searches = vi.spyOn(Tables.prototype, 'lastRecordBelow')
      onTestFinished(() => searches.mockRestore())
      expect(t.log.append(batch, 'client', 0, batch).recordErrors).toEqual([
        { batchIndex: 0, message: conflictMessage(1, -1) },
        { batchIndex: 3, message: conflictMessage(4, 41) },
      ])
      // For the key that a transaction has held.
      expect(searches).toHaveBeenCalledOnce()
    }))

  it('is warned of once if old records lie in other partitions than their keys', () =>
    Indexed.run({ 'ottla.key.index': 'false' }, async (t) => {
      t.partitionCount = 3
      await t.fill(12, 12)
      t.configure({ 'ottla.key.index': 'true' })
      await t.ready()
      expect(t.linesWith('records lie in another partition')).toHaveLength(1)
    }))

  it('leaves the sequence of its producer alone when it is refused', () =>
    Indexed.run({}, async (t) => {
      t.append([record('a')], producer(7, 0))
      expect(t.append([record('a', 'v', -1)], producer(7, 1)).errorCode).toBe(INVALID_RECORD)
      const inFlight = t.append([record('b')], producer(7, 2))
      expect(inFlight.errorCode).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
      expect(t.append([record('b')], producer(7, 1)).baseOffset).toBe(1)
    }))

  it('waits for the open transaction of another producer, whose abort restores the key', () =>
    Indexed.run({}, async (t) => {
      t.append([record('a')])
      t.append([record('a', 'v', 0)], producer(7, 0, true))
      for (const expected of [0, 1]) {
        expect(t.append([record('a', 'v', expected)]).message).toBe(inTransactionMessage())
      }
      expect(t.append([record('a', 'v', 1)], producer(7, 1, true)).errorCode).toBe(NONE)
      expect(await t.offsets('a')).toEqual([0])
      t.end(7, false)
      expect(t.append([record('a', 'v', 2)]).message).toBe(conflictMessage(2, 0))
      expect(t.append([record('a', 'v', 0)]).errorCode).toBe(NONE)
    }))

  it('expects -1 after a tombstone, and after the records were deleted', () =>
    Indexed.run({}, async (t) => {
      t.append([record('a'), record('b'), record('b', null)])
      await t.log.advanceLogStart(1)
      expect(t.append([record('a', 'v', 0)]).message).toBe(conflictMessage(0, -1))
      expect(t.append([record('b', 'v', 2)]).message).toBe(conflictMessage(2, -1))
      expect(t.append([record('a', 'v', -1), record('b', 'v', -1)]).errorCode).toBe(NONE)
    }))

  it('gets a retriable error while the index is built; other records pass', () =>
    Indexed.run({ 'ottla.key.index': 'false' }, async (t) => {
      t.append([{ key: null, value: null }, record('a')])
      t.configure({ 'ottla.key.index': 'true' })
      expect(t.append([record('a', 'v', 1)]).errorCode).toBe(KAFKA_STORAGE_ERROR)
      expect(t.append([record('a')]).errorCode).toBe(NONE)
      await t.ready()
      expect(t.append([record('a', 'v', 1)]).message).toBe(conflictMessage(1, 2))
    }))

  it.each([0, GZIP])('is logged once on a topic without an index (codec %i)', (codec) =>
    Indexed.run({ 'ottla.key.index': 'false' }, async (t) => {
      const similar = { key: 'ottla-expected-offsex', value: null }
      t.append([{ ...record('a'), headers: [similar] }], { codec })
      expect(t.linesWith('protects nothing')).toHaveLength(0)
      // A timestamp this far from the first is left to the slower of the two checks.
      const late = { ...record('a', 'v', 9), timestampMs: codec === 0 ? 1 : t.clock.now() }
      expect(t.append([record('a'), late], { codec }).errorCode).toBe(NONE)
      expect(t.linesWith('protects nothing')).toHaveLength(1)
      t.append([record('a', 'v', 9)], { codec })
      expect(t.linesWith('protects nothing')).toHaveLength(1)
    }),
  )
})

describe('a topic with a key index refuses', () => {
  const header = (value: string | null) => {
    return { key: EXPECTED_OFFSET_HEADER, value: value === null ? null : Buffer.from(value) }
  }

  it('malformed and repeated headers, and records without a key', () =>
    Indexed.run({}, async (t) => {
      const texts = [
        '',
        null,
        'x',
        '-2',
        '1.0',
        ' 1',
        '1\n',
        '+1',
        '0x1',
        '\0\0\0\0',
        '9'.repeat(99),
      ]
      for (const text of texts) {
        const { errorCode, message } = t.append([{ ...record('a'), headers: [header(text)] }])
        expect([errorCode, message]).toEqual([INVALID_RECORD, expect.stringMatching(/decimal/)])
      }
      const twice = { ...record('a'), headers: [header('-1'), header('-1')] }
      expect(t.append([record('a'), twice, { key: null, value: null }]).recordErrors).toEqual([
        { batchIndex: 1, message: expect.stringMatching(/must not be repeated/) },
        { batchIndex: 2, message: expect.stringMatching(/must have a key/) },
      ])
      expect(t.log.logEndOffset).toBe(0)
    }))

  it('a key of another partition, and names the cure', () =>
    Indexed.run({}, async (t) => {
      t.partitionCount = 3
      for (const key of 'abcdefghijkl') {
        const wanted = partitionOfKey(Buffer.from(key), 0, key.length, 3)
        const { message = 'stored' } = t.append([record(key)])
        const refusal = new RegExp(`belongs in partition ${wanted}, not 0.*murmur2_random`)
        expect(message).toMatch(wanted === 0 ? /^stored$/ : refusal)
      }
      expect([0, 12]).not.toContain(t.log.logEndOffset)
    }))

  it('new keys at its limit, until keys are deleted', () =>
    Indexed.run({ 'ottla.key.index.max.keys': '20', 'segment.bytes': '500' }, async (t) => {
      await t.fill(100, 19)
      const { recordErrors } = t.append([record('x'), record('x'), record('k1'), record('y')])
      expect(recordErrors).toEqual([
        { batchIndex: 3, message: expect.stringMatching(/limit of 20/) },
      ])
      expect(t.append([record('x')]).errorCode).toBe(NONE)
      await t.stop()
      await t.start()
      await t.ready()
      expect(t.append([record('y')]).errorCode).toBe(INVALID_RECORD)
      expect(t.append([record('x'), record('k2', null), record('z', null)]).errorCode).toBe(NONE)
      expect(t.append([record('y')]).errorCode).toBe(NONE)
      expect(t.log.keyIndex?.countKeys()).toBe(20)
    }))
})
