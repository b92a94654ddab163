/** The keys of Debezium's JDBC sink, and those of Confluent's for the same things. */

import type { ConfigKey, ConnectorDefinition } from '../../plugins/definition.ts'
import { choice, flag, key, optional } from '../../plugins/key.ts'
import { TOLERATED_GAPS_KEY } from '../../plugins/tolerated-gaps.ts'
import { INSERT_MODES, KEY_MODES, SAME_TYPES } from './options.ts'
import { check, locations, warnings } from './rules.ts'

const USER = 'The role that logs in, unless connection.url names one.'
const NAME_FORMAT = `The table or schema.table, with \${topic} (the default) and \${source.FIELD}.`
const KEY_MODE = 'Where the primary key of a row comes from.'
const KEY_FIELDS = 'The fields of the primary key. Default: all of that place.'
const INCLUDED = 'The only fields that are written besides the key, each as FIELD or TOPIC:FIELD.'
const ZONE = 'The zone of the times that have none. Default: UTC.'
const OF_CONFLUENT = "A key of Confluent's class. It must agree with the key that this class has."
const SKIPS = 'Without it, they are bad records for an upsert, and else skipped.'
const RENAME = 'rename topics with RegexRouter, or set collection.name.format'

const OF_BOTH: readonly ConfigKey[] = [
  {
    name: 'connection.url',
    type: 'STRING',
    documentation: 'jdbc:postgresql://HOST:PORT/DATABASE, with parameters such as sslmode.',
  },
  optional('connection.password', 'PASSWORD', 'The password of the role.'),
  choice('insert.mode', INSERT_MODES, 'How a record is written.'),
  optional(
    'delete.enabled',
    'BOOLEAN',
    `Whether delete events and tombstones delete rows. ${SKIPS}`,
  ),
  optional('truncate.enabled', 'BOOLEAN', `Whether truncate events empty tables. ${SKIPS}`),
  TOLERATED_GAPS_KEY,
  key('batch.size', 'INT', '5000', 'The most rows in one statement.', { min: 1 }),
  {
    name: 'unavailable.value.placeholder',
    type: 'STRING',
    defaultValue: '__debezium_unavailable_value',
    documentation: 'What the source sends for an unchanged TOAST value. It is never stored.',
  },
  key(
    'replace.null.with.default',
    'STRING',
    null,
    "false says that the source's converter keeps null, so that no value is taken for a stand-in.",
    { values: ['false'] },
  ),
  flag(
    SAME_TYPES,
    false,
    "Whether the columns have the source's scales and precisions, which Debezium's envelope without schemas needs for decimals and times.",
  ),
]

export const postgresSink: ConnectorDefinition = {
  className: 'io.debezium.connector.jdbc.JdbcSinkConnector',
  type: 'sink',
  keys: [
    ...OF_BOTH,
    optional('connection.username', 'STRING', USER),
    choice('primary.key.mode', KEY_MODES, KEY_MODE),
    optional('primary.key.fields', 'LIST', KEY_FIELDS),
    choice('schema.evolution', ['none', 'basic'], 'basic creates tables and adds columns.'),
    optional('collection.name.format', 'STRING', NAME_FORMAT),
    optional('table.name.format', 'STRING', 'The older name of collection.name.format.'),
    flag('quote.identifiers', false, 'Whether names keep their capital letters.'),
    optional('field.include.list', 'LIST', INCLUDED),
    optional('field.exclude.list', 'LIST', 'Fields that are left out, as FIELD or TOPIC:FIELD.'),
    optional('use.time.zone', 'STRING', ZONE),
    optional('database.time_zone', 'STRING', 'The older name of use.time.zone.'),
    optional('auto.create', 'BOOLEAN', OF_CONFLUENT),
    optional('auto.evolve', 'BOOLEAN', OF_CONFLUENT),
    optional('pk.mode', 'STRING', OF_CONFLUENT),
    optional('pk.fields', 'LIST', OF_CONFLUENT),
  ],
  ofOutages: [
    ...['connection.restart.on.errors', 'connection.pool.timeout'],
    ...['flush.max.retries', 'flush.retry.delay.ms'],
  ],
  // These keys tune pools and statements. The sink has one connection.
  ignored: [
    ...['connection.pool.*', 'connection.provider', 'use.reduction.buffer'],
    ...['dialect.postgres.unnest.insert.enabled', 'dialect.postgres.postgis.schema'],
  ],
  unsupported: {
    'collection.naming.strategy': {
      only: 'io.debezium.sink.naming.DefaultCollectionNamingStrategy',
      advice: RENAME,
    },
    'table.naming.strategy': { advice: RENAME },
    'column.naming.strategy': {
      only: 'io.debezium.connector.jdbc.naming.DefaultColumnNamingStrategy',
      advice: 'columns have the names of the fields',
    },
    'hibernate.dialect': { only: 'org.hibernate.dialect.PostgreSQLDialect' },
    'hibernate.*': { advice: 'this sink does not use Hibernate' },
    'connection.user': { advice: 'this class calls it connection.username' },
  },
  check,
  warnings,
  locations,
}

export const confluentPostgresSink: ConnectorDefinition = {
  className: 'io.confluent.connect.jdbc.JdbcSinkConnector',
  type: 'sink',
  keys: [
    ...OF_BOTH,
    optional('connection.user', 'STRING', USER),
    choice('pk.mode', KEY_MODES, KEY_MODE),
    optional('pk.fields', 'LIST', KEY_FIELDS),
    flag('auto.create', false, 'Whether missing tables are created.'),
    flag('auto.evolve', false, 'Whether missing columns are added.'),
    optional('table.name.format', 'STRING', NAME_FORMAT),
    choice('quote.sql.identifiers', ['always', 'never'], 'always keeps capital letters in names.'),
    optional('fields.whitelist', 'LIST', INCLUDED),
    optional('db.timezone', 'STRING', ZONE),
  ],
  ofOutages: ['connection.attempts', 'connection.backoff.ms', 'max.retries', 'retry.backoff.ms'],
  ignored: [
    'table.types',
    // These keys tune the JDBC source, and are often copied from its config.
    ...['poll.interval.ms', 'batch.max.rows'],
  ],
  unsupported: {
    'date.timezone': { only: 'UTC', advice: 'a date is the same in every zone' },
    'dialect.name': {
      only: 'PostgreSqlDatabaseDialect',
      advice: 'Ottla writes to PostgreSQL only',
    },
    'connection.username': { advice: 'this class calls it connection.user' },
  },
  check,
  warnings,
  locations,
}
