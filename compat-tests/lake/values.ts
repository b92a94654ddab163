/** Stock readers find exactly the values that went in. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ALL_ROWS, ALL_TYPES } from '../../test/unit/services/connect/all-types.ts'
import { converterOf } from '../../test/unit/services/connect/open-plugins.ts'
import { check } from '../runner/check.ts'
import { pythonLines, rowsByDuckDb, rowsByPyarrow } from './readers.ts'
import { PARQUET, PLAIN_JSON, type Site } from './site.ts'

const SCHEMALESS = [
  '{"late":null,"n":1,"id":9223372036854775807,"ID":"x","e":{},"o":{"a":[]}}',
  '{"late":null,"n":2.5,"id":-1,"e":{},"o":{"a":[{"b":1},{"B":"y"}]}}',
  '{"late":true,"n":3,"big":18446744073709551616,"e":{"k":1},"list":[1,"a",{}]}',
  '{}',
]

/** With a section of expected-rows.txt, which spells the rows as each reader prints them. */
export function compare(name: string, rows: readonly string[]): void {
  const text = readFileSync(new URL('expected-rows.txt', import.meta.url), 'utf8')
  const section = text.split(/^# /m).find((each) => each.startsWith(`${name}\n`))
  assert.deepEqual(rows, section?.trim().split('\n').slice(1))
}

export async function compareValues(site: Site): Promise<void> {
  const registry = { 'schema.registry.url': site.registryUrl }
  const fromRegistry = (name: string) => ({
    'value.converter': `io.confluent.connect.${name}Converter`,
    'value.converter.schema.registry.url': site.registryUrl,
  })
  const allTypesBy = async (name: string, config = {}) => {
    const { toBytes } = await converterOf(name, config)
    return Promise.all(ALL_ROWS.map((value) => toBytes('all', { schema: ALL_TYPES, value })))
  }
  const sink = async (
    name: string,
    values: readonly (Buffer | string | null)[],
    config: object,
  ) => {
    await site.fill(name, values)
    await site.put(name, { ...PARQUET, 'flush.size': `${values.length}`, ...config })
    await site.stored(name, values.length)
    await site.call('DELETE', `/${name}`)
    return join(site.folder, 'topics', name)
  }
  const readByBoth = async (name: string, folder: string) => {
    compare(`${name}, DuckDB`, await rowsByDuckDb(folder))
    compare(`${name}, pyarrow`, await rowsByPyarrow(folder))
  }

  await check('consume', 'Parquet has every type of Connect', async () => {
    const config = { 'parquet.codec': 'zstd' }
    await readByBoth('types', await sink('types', await allTypesBy('JsonConverter'), config))
  })

  await check('consume', 'files with inferred types are read together', async () => {
    const config = { ...PLAIN_JSON, 'flush.size': '2', 'parquet.codec': 'gzip' }
    await readByBoth('inferred', await sink('inferred', SCHEMALESS, config))
  })

  await check('produce', "confluent-kafka's deserializer reads our Avro", async () => {
    const input = (await allTypesBy('AvroConverter', registry)).map((it) => it?.toString('hex'))
    const words = ['read', site.registryUrl]
    compare('types, Avro', await pythonLines('stock_serializers.py', words, input.join('\n')))
  })

  await check('consume', "Parquet has what confluent-kafka's serializers wrote", async () => {
    const written = await pythonLines('stock_serializers.py', ['write', site.registryUrl])
    const names = ['avro.Avro', 'protobuf.Protobuf', 'json.JsonSchema']
    const folders = await Promise.all(
      names.map((name, at) => sink(name, [Buffer.from(written[at]!, 'hex')], fromRegistry(name))),
    )
    compare('registry', (await Promise.all(folders.map((each) => rowsByDuckDb(each)))).flat())
  })
}
