import { expect, it } from 'vitest'
import {
  leaderEpochOf,
  maxTimestampOf,
  stampCrc,
  stampLastOffsetDelta,
  stampOffset,
} from '../../../src/records/batch.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { eventually, type OneBroker, oneBroker, untilSame } from './side.ts'

/** Restarts the source with other bytes for its only batch, whose offsets and epoch stay. */
async function restartWith(source: OneBroker, edit: (batch: Buffer) => Buffer): Promise<void> {
  await source.close()
  const path = `/data/t-0/${'0'.repeat(20)}`
  await source.disk.replaceWhole(`${path}.log`, edit(source.disk.readWhole(`${path}.log`)!))
  for (const suffix of ['.index', '.timeindex']) await source.disk.remove(path + suffix)
  await source.start()
}

async function mirrored(second = 'b') {
  const [source, copy] = await Promise.all([oneBroker(), oneBroker()])
  await source.create('t')
  await source.write('t', ['k=a', `k=${second}`])
  await copy.must(`mirror create m -s ${source.address}`)
  await untilSame(source, copy, 't')
  return { source, copy }
}

const batchOf = (values: readonly string[], old: Buffer, timestampMs = Date.now() + 1_000) => {
  const records = values.map((value) => ({ key: Buffer.from('k'), value: Buffer.from(value) }))
  const batch = buildBatch({ records, timestampMs })
  stampOffset(batch, 0, leaderEpochOf(old, 0))
  return batch
}

it('a copy fails if its source has reused its offsets in the same epoch', async () => {
  const { source, copy } = await mirrored()
  await restartWith(source, (old) => batchOf(['c', 'd'], old))
  await source.write('t', ['e'])
  await eventually(() => copy.must('mirror describe m')).toContain('as after a restore')
  expect((await copy.read('t')).values).toEqual(['0:a', '1:b'])
})

it.each([
  ['small', 1, ['0:a', '1:b']],
  ['large', 100_000, expect.anything()],
])(
  'a copy fails if other records have the offsets and the time of its %s last batch',
  { tags: 'system' },
  async (_, length, values) => {
    const { source, copy } = await mirrored('b'.repeat(length))
    await restartWith(source, (old) => {
      const batches = ['c', 'd'].map((value) => batchOf([value], old, maxTimestampOf(old, 0)))
      stampOffset(batches[1], 1, leaderEpochOf(old, 0))
      return Buffer.concat(batches)
    })
    await source.write('t', ['f'])
    await eventually(() => copy.must('mirror describe m')).toContain('as after a restore')
    expect((await copy.read('t')).values).toEqual(values)
  },
)

it('a copy goes on if compaction has changed its last batch at the source', async () => {
  const { source, copy } = await mirrored()
  await restartWith(source, (old) => {
    const batch = batchOf(['a'], old)
    stampLastOffsetDelta(batch, 1)
    stampCrc(batch)
    return batch
  })
  await source.write('t', ['e'])
  await eventually(async () => (await copy.read('t')).values).toEqual(['0:a', '1:b', '2:e'])
})

it('a copy fails if its source has reused its offsets, also without a new record', {
  tags: 'system',
}, async () => {
  const { source, copy } = await mirrored()
  await restartWith(source, (old) => batchOf(['c', 'd'], old))
  await eventually(() => copy.must('mirror describe m')).toContain('as after a restore')
})

it('copies go on whose last batches are large, and have earlier times than those before', async () => {
  const [source, copy] = await Promise.all([oneBroker(), oneBroker()])
  const partitions = [0, 1, 2, 3, 4]
  await source.create('t', partitions.length)
  for (const partition of partitions) {
    await source.write('t', ['a'], { partition })
    await source.write('t', ['b'.repeat(600_000)], { partition, timestampMs: Date.now() - 60_000 })
  }
  await copy.must(`mirror create m -s ${source.address}`)
  for (const partition of partitions) await untilSame(source, copy, 't', partition)
  await source.close()
  await source.start()
  await Promise.all(partitions.map((partition) => source.write('t', ['c'], { partition })))
  for (const partition of partitions) await untilSame(source, copy, 't', partition)
})
