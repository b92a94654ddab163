import type { ConnectRecord } from '../../../../../src/services/connect/data/record.ts'
import {
  NO_DATA,
  type Schema,
  type Value,
} from '../../../../../src/services/connect/data/schema.ts'
import { optional, struct } from '../all-types.ts'

const KEY = struct({ id: { type: 'int32', isOptional: false } }, { name: 'db.shop.t.Key' })

/** Returns what makes the events of a table with these columns. */
export function eventsOf(columns: Record<string, Schema>) {
  const row = struct(columns, { name: 'db.shop.t.Value', isOptional: true })
  const source = struct(
    {
      connector: optional('string'),
      table: optional('string'),
      lsn: optional('int64'),
      ts_ms: optional('int64'),
      snapshot: optional('string', { defaultValue: 'false' }),
    },
    { name: 'io.debezium.connector.postgresql.Source' },
  )
  const transaction = struct({ id: optional('string') }, { name: 'event.block', isOptional: true })
  const [op, ts_ms, ts_us] = [optional('string'), optional('int64'), optional('int64')]
  const schema = struct(
    { before: row, after: row, source, transaction, op, ts_ms, ts_us },
    { name: 'db.shop.t.Envelope' },
  )
  return (operation: string, before: Value, after: Value): ConnectRecord => ({
    topic: 'db.shop.t',
    key: { schema: KEY, value: [1] },
    value: {
      schema,
      value: [before, after, ['pg', 't', 2n ** 60n + 1n, 5, 'false'], null, operation, 9, 9_000],
    },
    headers: [],
  })
}

const change = eventsOf({
  id: { type: 'int32', isOptional: false },
  name: optional('string'),
  state: optional('string', { defaultValue: 'new' }),
})

export const CHANGES = {
  create: change('c', null, [1, 'a', null]),
  update: change('u', [1, 'a', 'new'], [1, 'b', 'paid']),
  delete: change('d', [1, 'b', null], null),
  tombstone: { ...change('d', null, null), value: NO_DATA },
  truncate: change('t', null, null),
}

const outbox = eventsOf({
  id: optional('string'),
  aggregatetype: optional('string'),
  aggregateid: optional('string'),
  type: optional('string'),
  payload: optional('string', { name: 'io.debezium.data.Json', version: 1 }),
  at: optional('int64', { name: 'io.debezium.time.MicroTimestamp', version: 1 }),
  shard: optional('int32'),
})
const event = (payload: string | null) => ['e1', 'Order', '7', 'Paid', payload, 123_456_789, 2]

export const OUTBOX = {
  insert: outbox(
    'c',
    null,
    event('{"id":9007199254740993,"sum":1.5,"no":null,"lines":[{"n":1},{"n":2,"s":"x"}]}'),
  ),
  text: outbox('r', null, event('no JSON')),
  empty: outbox('c', null, event(null)),
  update: outbox('u', null, event('{}')),
  delete: outbox('d', event('{}'), null),
  tombstone: CHANGES.tombstone,
}
