// Records as the Postgres source and JsonConverter write them.
import type { RecordToSend } from '../../../../src/client/producer.ts'
import { recordOf } from './continuous/with-query.ts'

export function struct(fields: Record<string, object>): object {
  const named = Object.entries(fields).map(([field, schema]) => ({ ...schema, field }))
  return { type: 'struct', fields: named, optional: true }
}

const time = (type: string, name: string) => ({ type, name: `io.debezium.time.${name}` })
const id = { type: 'int32' }

export const ROW = struct({
  id,
  note: { type: 'string' },
  price: {
    type: 'bytes',
    name: 'org.apache.kafka.connect.data.Decimal',
    parameters: { scale: '2' },
  },
  ratio: {
    ...struct({ scale: id, value: { type: 'bytes' } }),
    name: 'io.debezium.data.VariableScaleDecimal',
  },
  days: { type: 'array', items: time('int32', 'Date') },
  made: time('int64', 'MicroTimestamp'),
  opens: time('int64', 'MicroTime'),
  iso: time('string', 'IsoDate'),
  zoned: time('string', 'ZonedTime'),
  data: { type: 'bytes' },
})

/** The base64 of its price is also a number. */
export const SENT = {
  id: 1,
  price: '1234',
  ratio: { scale: 3, value: 'BNI=' },
  days: [20_455, null],
  made: 1_767_323_045_123_456,
  opens: 3_600_000_000,
  iso: '2026-01-02Z',
  zoned: '10:00:00Z',
  data: 'aGk=',
}

/** `marked` is the header of the source. */
export function enveloped(
  key: number,
  schema: object,
  payload: unknown,
  marked?: object,
): RecordToSend {
  const keyText = JSON.stringify({ schema: struct({ id }), payload: { id: key } })
  const headers = marked && [{ key: '__ottla.columns', value: Buffer.from(JSON.stringify(marked)) }]
  return {
    ...recordOf('items', payload && { schema, payload }, 0, keyText),
    headers: headers ?? [],
  }
}

type Row = { id: number; [name: string]: unknown } | null

export function event(op: string, before: Row, after: Row, marked?: object): RecordToSend {
  const source = { connector: 'postgresql', ts_ms: 1_767_323_045_000, table: 'items' }
  const schema = struct({ before: ROW, after: ROW, op: { type: 'string' } })
  return enveloped((after ?? before)?.id ?? 0, schema, { before, after, source, op }, marked)
}
