/**
 * node bench/connect-formats.ts   processor time of converters and of the sink for files
 *   --records N                      change events in each round (50,000)
 *   --rounds N                       measured rounds, after one that warms up (3)
 * Each row is also a multiple of JSON.parse and JSON.stringify on the same events without schemas,
 * which round the 64-bit numbers.
 */
import { rmSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { startBroker } from '../src/embed/index.ts'
import { unscaledBytes } from '../src/services/connect/data/decimals.ts'
import { decimalSchema } from '../src/services/connect/data/logical-types.ts'
import type { Data } from '../src/services/connect/data/schema.ts'
import type { Converter } from '../src/services/connect/plugins/task.ts'
import { optional } from '../test/unit/services/connect/all-types.ts'
import { JSON_LINES, recordAt, writeAll } from '../test/unit/services/connect/files/sink-in-test.ts'
import { converterOf } from '../test/unit/services/connect/open-plugins.ts'
import { eventsOf } from '../test/unit/services/connect/transforms/change-events.ts'
import { median, printLine, temporaryFolder } from './measuring.ts'

const { values: options } = parseArgs({
  options: {
    records: { type: 'string', default: '50000' },
    rounds: { type: 'string', default: '3' },
  },
})
const BASELINE = 'JSON.parse and JSON.stringify'

const eventOf = eventsOf({
  id: optional('int64'),
  customer: optional('string'),
  state: optional('string'),
  items: optional('int32'),
  total: decimalSchema(2, 12),
  at: optional('int64', { name: 'io.debezium.time.MicroTimestamp' }),
  note: optional('string'),
})
const events = Array.from({ length: Number(options.records) }, (_, n) => {
  const total = unscaledBytes(BigInt(n * 37))
  const note = `leave parcel ${n} with the neighbour at number ${n % 97}`
  const row = [n, `customer-${n % 5_000}`, n % 3 ? 'paid' : 'new', n % 9, total, 1.7e15 + n, note]
  return eventOf('c', null, row).value
})

const broker = await startBroker({ schemaRegistry: true })
const converters = {
  'JSON with schemas': await converterOf('JsonConverter'),
  'JSON without schemas': await converterOf('JsonConverter', { 'schemas.enable': 'false' }),
  Avro: await converterOf('AvroConverter', { 'schema.registry.url': broker.schemaRegistryUrl! }),
}
const bytesBy = ({ toBytes }: Converter) => Promise.all(events.map(async (e) => toBytes('t', e)))
const plain = await bytesBy(converters['JSON without schemas'])
const loads = new Map<string, () => unknown>()
loads.set(BASELINE, () => {
  for (const bytes of plain) Buffer.from(JSON.stringify(JSON.parse(String(bytes))))
})
for (const [name, converter] of Object.entries(converters)) {
  const written = await bytesBy(converter)
  await converter.fromBytes('t', written[0]!)
  loads.set(`writing ${name}`, () => {
    for (const event of events) converter.toBytes('t', event)
  })
  loads.set(`reading ${name}`, () => {
    for (const bytes of written) converter.fromBytes('t', bytes)
  })
}
await broker.close()

const folder = temporaryFolder('connect-formats')
const inFolder = { 'store.url': pathToFileURL(folder).href }
let runs = 0
const sinkLoad = (config: object, values: readonly (Data | string)[]) => {
  const records = values.map((value, offset) => recordAt(offset, value))
  // The sink refuses to overwrite files, so each run has its own folder.
  return () => writeAll({ ...inFolder, 'topics.dir': `run-${runs++}`, ...config }, records)
}
loads.set('Parquet with schemas', sinkLoad({}, events))
loads.set('Parquet without schemas', sinkLoad({}, plain.map(String)))
const portable = { 'ottla.parquet.portable.types': 'true' }
loads.set('portable Parquet with schemas', sinkLoad(portable, events))
loads.set('portable Parquet without schemas', sinkLoad(portable, plain.map(String)))
loads.set('JSON Lines', sinkLoad(JSON_LINES, events))

const times = new Map([...loads.keys()].map((name) => [name, [] as number[]]))
for (let round = 0; round <= Number(options.rounds); round++) {
  for (const [name, load] of loads) {
    const before = process.cpuUsage()
    await load()
    const { user, system } = process.cpuUsage(before)
    if (round > 0) times.get(name)!.push((user + system) / events.length)
  }
}
rmSync(folder, { recursive: true })
for (const [name, own] of times) {
  const ratio = median(own.map((us, round) => us / times.get(BASELINE)![round]!))
  printLine({ name, usPerRecord: Number(median(own).toFixed(2)), ratio: Number(ratio.toFixed(2)) })
}
