import type { Postgres } from '../servers/postgres.ts'

type Config = Readonly<Record<string, string>>

/** Its name is that of its slot, its publication and the prefix of its topics too. */
export function connectorOf(server: Postgres, name: string, more: Config = {}): Config {
  return {
    name,
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'database.hostname': server.host,
    'database.port': `${server.connectorPort}`,
    'database.user': server.user,
    'database.password': server.password,
    'database.dbname': 'postgres',
    'plugin.name': 'pgoutput',
    'topic.prefix': name,
    'slot.name': name,
    'publication.name': name,
    ...more,
  }
}

/** Debezium's defaults skip or alter what ours refuse. */
export const DEBEZIUM_DEFAULTS: Config = {
  'ottla.tolerated.gaps': 'all',
  'skipped.operations': 't',
  'include.unknown.datatypes': 'false',
  'event.converting.failure.handling.mode': 'warn',
}

const tables = (...names: string[]) => ({
  'table.include.list': [...names, 'the_end'].map((name) => `public\\.${name}`).join(),
})
/** Debezium takes an array of a domain for an unknown type, and we send it as one of its base. */
const OF_DOMAIN = 'public.unknown.costs'
const TIMES = ['times', 'far', 'arrays', 'defaults', 'required']

/** Each is one connector of Debezium and one of ours, on the tables of tables.sql. */
export const CASES: Readonly<Record<string, Config>> = {
  defaults: { 'column.exclude.list': OF_DOMAIN },
  strings: {
    ...tables('numbers', 'special', 'texts', 'unknown', 'toasted', ...TIMES),
    'decimal.handling.mode': 'string',
    'time.precision.mode': 'isostring',
    'binary.handling.mode': 'hex',
    'interval.handling.mode': 'string',
    'hstore.handling.mode': 'map',
    'include.unknown.datatypes': 'true',
    // Debezium leaves out an array of intervals even so, and we send it.
    'column.exclude.list': `public.unknown.spans,${OF_DOMAIN}`,
    'unavailable.value.placeholder': 'unchanged',
  },
  doubles: {
    ...tables('numbers', 'special', 'texts', ...TIMES),
    'decimal.handling.mode': 'double',
    'time.precision.mode': 'connect',
    'binary.handling.mode': 'base64',
    'signal.data.collection': 'public.signals',
  },
  micros: {
    ...tables('times', 'far', 'texts'),
    'time.precision.mode': 'microseconds',
    'binary.handling.mode': 'base64-url-safe',
    'skipped.operations': 'u,d',
    'publication.autocreate.mode': 'filtered',
  },
  nanos: {
    ...tables('times', 'orders', 'whole'),
    'time.precision.mode': 'nanoseconds',
    'column.exclude.list': 'public.times.stamp,public.whole.note',
    'skip.messages.without.change': 'true',
    'skipped.operations': 'd',
  },
  masks: {
    ...tables('masked', 'orders', 'whole', 'toasted', 'keyless'),
    'column.mask.with.5.chars': 'public.masked.stars,public.orders.secret',
    'column.mask.hash.SHA-256.with.salt.pep.per': 'public.masked.(first|short),public.toasted.long',
    'column.mask.hash.v2.MD5.with.salt.salt': 'public.masked.second,public.whole.long',
    'column.truncate.to.3.chars': 'public.masked.(cut|tiny|bytes),public.toasted.doc',
    'snapshot.select.statement.overrides': 'public.orders',
    'snapshot.select.statement.overrides.public.orders': `select * from orders where region = 'us';`,
    'provide.transaction.metadata': 'true',
    'skipped.operations': 'none',
  },
  options: {
    'table.exclude.list':
      'public.(numbers|special|texts|arrays|shapes|far|toasted|defaults|required)',
    'column.exclude.list': `public.orders.secret,${OF_DOMAIN}`,
    'message.key.columns': 'public.keyless:b,a;public.whole:note',
    'skipped.operations': 'none',
    'tombstones.on.delete': 'false',
    'publish.via.partition.root': 'true',
    'schema.name.adjustment.mode': 'avro',
    'field.name.adjustment.mode': 'avro',
    'time.precision.mode': 'adaptive_time_microseconds',
  },
}
