import type { JsonObject } from '../../../../../src/base/json/json.ts'
import { partitionKey } from '../../../../../src/client/topic-partition.ts'
import { NodeClock } from '../../../../../src/env/node/clock.ts'
import { openObjectStore } from '../../../../../src/env/node/stores/open-store.ts'
import { quietLogger } from '../../../../../src/env/quiet-logger.ts'
import { parseSchemaless } from '../../../../../src/services/connect/data/json-scanner.ts'
import type { SinkRecord } from '../../../../../src/services/connect/data/record.ts'
import { type Data, NO_DATA } from '../../../../../src/services/connect/data/schema.ts'
import { startFileSink } from '../../../../../src/services/connect/files/task.ts'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import type { SinkContext } from '../../../../../src/services/connect/plugins/task.ts'
import { isHarm, type Notice, noticesIn } from '../../../../../src/services/notices/notice.ts'
import { settingsOf } from '../open-plugins.ts'

export const JSON_LINES = { 'format.class': 'io.confluent.connect.s3.format.json.JsonFormat' }
export const AVRO = { 'format.class': 'io.confluent.connect.s3.format.avro.AvroFormat' }
export const RAW = { 'format.class': 'io.confluent.connect.s3.format.bytearray.ByteArrayFormat' }
export const OWN_TYPES = { 'ottla.parquet.portable.types': 'false' }
export const CHANGING = { ...OWN_TYPES, 'ottla.parquet.on.type.change': 'allow' }
export const WITH_TOMBSTONES = {
  'store.kafka.keys': 'true',
  'keys.format.class': JSON_LINES['format.class'],
  'behavior.on.null.values': 'write',
}

export const byField = (names: string) => ({
  'partitioner.class': 'io.confluent.connect.storage.partitioner.FieldPartitioner',
  'partition.field.name': names,
})

/** Text is JSON without a schema. */
export function recordAt(offset: number, value: Data | string, partition = 0): SinkRecord {
  return {
    topic: 'orders',
    key: NO_DATA,
    value: typeof value === 'string' ? { schema: null, value: parseSchemaless(value) } : value,
    headers: [],
    timestampMs: offset * 1_000,
    origin: { topic: 'orders', partition, offset },
  }
}

/** What the cluster keeps of a connector from one run to the next. */
export function connectorInMemory() {
  const texts = new Map<string, string>()
  const status = { warnings: [] as string[], harms: [] as Notice[] }
  const state: SinkContext['state'] = {
    read: (place) => JSON.parse(texts.get(partitionKey(place)) ?? 'null') ?? undefined,
    async write(entries) {
      for (const [place, value] of entries) texts.set(partitionKey(place), JSON.stringify(value))
    },
  }
  const report = (progress: JsonObject) => {
    const notices = noticesIn(progress['notices'])
    status.warnings = notices.map(({ text }) => text)
    status.harms = notices.filter(isHarm)
  }
  return { state, status, report }
}

/** The sink without a worker around it. */
export function sinkOf(config: Config, more: Partial<SinkContext> = {}, maxWaitingBytes = 2 ** 27) {
  const context: SinkContext = {
    name: 'lake',
    clusterId: 'cluster',
    config: settingsOf(config).connector.config,
    clock: new NodeClock(),
    logger: quietLogger,
    signal: new AbortController().signal,
    refuseAddress: () => undefined,
    openStore: openObjectStore,
    report: () => undefined,
    reject: (_, error) => Promise.reject(error),
    countWritten: () => undefined,
    state: connectorInMemory().state,
    ...more,
  }
  return startFileSink(context, maxWaitingBytes)
}

export const placeOf = (partition: number) => ({ topic: 'orders', partition, offsetsVersion: '' })

/** Puts the records into a new sink, whose `flush.size` is their number unless it is given. */
export async function writeAll(
  config: Config,
  records: readonly SinkRecord[],
  more: Partial<SinkContext> = {},
  maxWaitingBytes?: number,
) {
  const sink = await sinkOf({ 'flush.size': `${records.length}`, ...config }, more, maxWaitingBytes)
  await sink.open([...new Set(records.map(({ origin }) => origin.partition))].map(placeOf), [])
  return { sink, positions: await sink.put({ records, positions: [] }) }
}
