/** fastavro reads the Avro files of the sink, which runs in this process. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MICRO_INSTANT } from '../../src/services/connect/data/logical-types.ts'
import { ALL_ROWS, ALL_TYPES, optional } from '../../test/unit/services/connect/all-types.ts'
import { AVRO, recordAt, writeAll } from '../../test/unit/services/connect/files/sink-in-test.ts'
import { check } from '../runner/check.ts'
import { pythonLines } from './readers.ts'
import { compare } from './values.ts'

const CODECS = ['null', 'deflate', 'snappy', 'zstandard']
/** Enough for several blocks. */
const ROUNDS = 500

export function readAvroFiles(parent: string): Promise<void> {
  return check('consume', 'fastavro reads values, keys and headers in every codec', async () => {
    const folder = join(parent, 'avro')
    const records = Array.from({ length: ROUNDS * ALL_ROWS.length }, (_, n) => ({
      ...recordAt(n, { schema: ALL_TYPES, value: ALL_ROWS[n % ALL_ROWS.length]! }),
      key: { schema: optional('int64', { name: MICRO_INSTANT }), value: 1 },
      headers: [{ key: 'n', data: { schema: optional('bytes'), value: Buffer.from(`${n}`) } }],
    }))
    const parts = { 'store.kafka.keys': 'true', 'store.kafka.headers': 'true' }
    const config = { ...AVRO, ...parts, 'store.url': pathToFileURL(folder).href }
    for (const codec of CODECS) {
      await writeAll({ ...config, 'avro.codec': codec, 'topics.dir': codec }, records)
    }
    const lines = (await pythonLines('read_avro.py', [folder])).map((line) => line.split('\t'))
    for (const codec of CODECS) {
      const rowsIn = (ending: string) =>
        lines.flatMap(([name, own, row]) => (own === codec && name?.endsWith(ending) ? row! : []))
      compare('types, Avro', [...new Set(rowsIn('0.avro'))])
      assert.equal(rowsIn('0.avro').length, records.length)
      assert.deepEqual(
        rowsIn('.keys.avro'),
        records.map(() => '"1970-01-01 00:00:00.000001+00:00"'),
      )
      assert.deepEqual(
        rowsIn('.headers.avro'),
        records.map((_, n) => `[{"key":"n","value":"${n}"}]`),
      )
    }
  })
}
