import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { HEADER_BYTES } from '../../../../../src/records/batch.ts'
import { crc32c } from '../../../../../src/records/crc32c.ts'
import { partitionOfKey } from '../../../../../src/records/key-partition.ts'
import { GZIP, Indexed, record } from './indexed.ts'

const OFF = { 'ottla.key.index': 'false', 'segment.bytes': '500' }
const ON = { 'ottla.key.index': 'true' }

const isOwn = (key: string) => partitionOfKey(Buffer.from(key), 0, key.length, 3) === 0
const OWN = [...'abcdefghijkl'].find(isOwn)!
const FOREIGN = [...'abcdefghijkl'].find((key) => !isOwn(key))!

async function hasMisplaced(t: Indexed): Promise<boolean | undefined> {
  await t.ready()
  return t.log.keyIndex?.lookUp((tables) => tables.hasMisplaced)
}

/** Appends so much that what is before it is described by files. */
async function store(t: Indexed): Promise<void> {
  for (let left = 3; left > 0; left--) {
    t.append([record(OWN, 'v'.repeat(400))])
    await t.settle()
  }
  expect(t.files).not.toEqual([])
}

it('knows of a misplaced key anywhere in a batch, also after a start, until it is deleted', () =>
  Indexed.run(OFF, async (t) => {
    t.partitionCount = 3
    t.append([record(OWN), record(FOREIGN), record(OWN)])
    t.configure(ON)
    expect(await hasMisplaced(t)).toBe(true)
    await store(t)
    const { files } = t
    await t.stop()
    await t.start()
    expect(await hasMisplaced(t)).toBe(true)
    expect(t.files).toEqual(expect.arrayContaining(files))
    await t.log.advanceLogStart(3)
    expect(await hasMisplaced(t)).toBe(false)
  }))

it.each(['runs', 'is stopped'])('checks all keys again if partitions come while it %s', (state) =>
  Indexed.run({ ...OFF, ...ON }, async (t) => {
    t.append([record(FOREIGN)])
    await store(t)
    expect(await hasMisplaced(t)).toBe(false)
    if (state === 'is stopped') await t.stop()
    t.partitionCount = 3
    if (state === 'is stopped') await t.start()
    t.log.reviewKeyIndex()
    expect(await hasMisplaced(t)).toBe(true)
  }),
)

it('calls no key absent while a batch cannot be read', () =>
  Indexed.run({ ...OFF, ...ON }, async (t) => {
    const broken = t.batch([record('a')], { codec: GZIP })
    broken.fill(0, HEADER_BYTES)
    broken.writeUInt32BE(crc32c(broken, 21, broken.length) >>> 0, 17)
    broken.writeInt32BE(0, 12)
    expect(t.log.append(broken, 'replication', 0).errorCode).toBe(ErrorCode.NONE)
    await store(t)
    await t.stop()
    await t.start()
    const cause = /batch at offset 0 of t-0, which cannot be read/
    await expect(t.read('new')).rejects.toThrow(cause)
    expect(t.append([record('new', 'v', -1)]).message).toMatch(cause)
    expect(t.append([record(OWN, 'v', 3)]).errorCode).toBe(ErrorCode.NONE)
    await t.log.advanceLogStart(1)
    expect(await t.offsets('new')).toEqual([])
  }))

it('logs the setting for a producer with another partitioner, once', () =>
  Indexed.run({}, async (t) => {
    t.partitionCount = 3
    t.append([record(FOREIGN)])
    t.append([record(FOREIGN)])
    expect(t.linesWith('partitioner=murmur2_random')).toHaveLength(1)
  }))
