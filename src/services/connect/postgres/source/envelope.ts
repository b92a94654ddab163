/** The schemas that all of Debezium's events share. */
import type { Schema, StructSchema } from '../../data/schema.ts'
import { namedType, optional, plain, struct } from './types/column-type.ts'

/** The release of Debezium whose events these are, as `source.version` says. */
export const VERSION = '3.7.1.Final'

const [STRING, INT64] = [plain('string'), plain('int64')]
const [OPTIONAL_STRING, OPTIONAL_INT64] = [optional(STRING), optional(INT64)]
const MARKERS = 'true,first,first_in_data_collection,last_in_data_collection,last,false,incremental'

const SOURCE = struct(
  'io.debezium.connector.postgresql.Source',
  {
    version: STRING,
    connector: STRING,
    name: STRING,
    ts_ms: INT64,
    snapshot: {
      ...optional(namedType('string', 'io.debezium.data.Enum', { allowed: MARKERS })),
      defaultValue: 'false',
    },
    db: STRING,
    sequence: OPTIONAL_STRING,
    ts_us: OPTIONAL_INT64,
    ts_ns: OPTIONAL_INT64,
    schema: STRING,
    table: STRING,
    txId: OPTIONAL_INT64,
    lsn: OPTIONAL_INT64,
    xmin: OPTIONAL_INT64,
    origin: OPTIONAL_STRING,
    origin_lsn: OPTIONAL_INT64,
  },
  { version: 1 },
)

const TRANSACTION = optional(
  struct(
    'event.block',
    { id: STRING, total_order: INT64, data_collection_order: INT64 },
    { version: 1 },
  ),
)

export const TRANSACTION_KEY = struct(
  'io.debezium.connector.common.TransactionMetadataKey',
  { id: STRING },
  { version: 1 },
)

const COUNT = struct(
  'event.collection',
  { data_collection: STRING, event_count: INT64 },
  { version: 1 },
)

export const TRANSACTION_VALUE = struct(
  'io.debezium.connector.common.TransactionMetadataValue',
  {
    status: STRING,
    id: STRING,
    event_count: OPTIONAL_INT64,
    data_collections: { type: 'array', isOptional: true, items: optional(COUNT) },
    ts_ms: INT64,
  },
  { version: 1 },
)

export const HEARTBEAT_KEY = struct(
  'io.debezium.connector.common.ServerNameKey',
  { serverName: STRING },
  { version: 1 },
)

export const HEARTBEAT_VALUE = struct(
  'io.debezium.connector.common.Heartbeat',
  { ts_ms: INT64 },
  { version: 1 },
)

export function envelopeOf(name: string, row: Schema): StructSchema {
  return struct(
    name,
    {
      before: row,
      after: row,
      source: SOURCE,
      transaction: TRANSACTION,
      op: STRING,
      ts_ms: OPTIONAL_INT64,
      ts_us: OPTIONAL_INT64,
      ts_ns: OPTIONAL_INT64,
    },
    { version: 2 },
  )
}
