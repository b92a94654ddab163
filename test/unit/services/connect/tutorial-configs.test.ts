import { expect, it } from 'vitest'
import { parseProperties } from '../../../../src/config/properties.ts'
import { validate } from '../../../../src/services/connect/validation/validate.ts'

const POSTGRES = `
connector.class=io.debezium.connector.postgresql.PostgresConnector
tasks.max=1
database.hostname=db
database.port=5432
database.user=shop
database.password=secret
database.dbname=shop
topic.prefix=shop`

const AVRO = `
key.converter=io.confluent.connect.avro.AvroConverter
key.converter.schema.registry.url=http://registry:8081
value.converter=io.confluent.connect.avro.AvroConverter
value.converter.schema.registry.url=http://registry:8081`

/** With the keys that people copy for the Java connectors, also those that are left over. */
const CONFIGS = {
  'a schema of Postgres': `${POSTGRES}
schema.include.list=inventory`,
  'tables in Avro, with new topics': `${POSTGRES}${AVRO}
plugin.name=pgoutput
slot.name=shop
publication.name=shop
publication.autocreate.mode=filtered
table.include.list=public.orders,public.customers
snapshot.mode=initial
heartbeat.interval.ms=10000
tombstones.on.delete=false
decimal.handling.mode=double
time.precision.mode=connect
topic.creation.enable=true
topic.creation.default.partitions=3
topic.creation.default.replication.factor=-1
topic.creation.default.cleanup.policy=compact`,
  'flat rows in plain JSON': `${POSTGRES}
include.schema.changes=false
key.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=false
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.schemas.enable=false
transforms=unwrap,route
transforms.unwrap.type=io.debezium.transforms.ExtractNewRecordState
transforms.unwrap.drop.tombstones=false
transforms.unwrap.delete.handling.mode=rewrite
transforms.unwrap.add.fields=op,table,source.ts_ms
transforms.route.type=org.apache.kafka.connect.transforms.RegexRouter
transforms.route.regex=([^.]+)\\\\.([^.]+)\\\\.([^.]+)
transforms.route.replacement=$3`,
  'an outbox': `${POSTGRES}
table.include.list=public.outbox
transforms=outbox
transforms.outbox.type=io.debezium.transforms.outbox.EventRouter
transforms.outbox.route.topic.replacement=\${routedByValue}.events
transforms.outbox.table.fields.additional.placement=type:header:eventType`,
  "Debezium's sink": `
connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
tasks.max=1
connection.url=jdbc:postgresql://db/shop
connection.username=shop
connection.password=secret
insert.mode=upsert
delete.enabled=true
primary.key.mode=record_key
schema.evolution=basic
use.time.zone=UTC
topics=orders`,
  "Confluent's sink": `${AVRO}
connector.class=io.confluent.connect.jdbc.JdbcSinkConnector
connection.url=jdbc:postgresql://db:5432/shop?user=shop&password=secret
topics=orders
auto.create=true
auto.evolve=true
insert.mode=upsert
pk.mode=record_value
pk.fields=id
table.name.format=copy_\${topic}
errors.tolerance=all
errors.log.enable=true
errors.deadletterqueue.topic.name=bad
errors.deadletterqueue.topic.replication.factor=1
errors.deadletterqueue.context.headers.enable=true`,
  'JSON to S3': `
connector.class=io.confluent.connect.s3.S3SinkConnector
tasks.max=1
topics=orders
s3.region=us-west-2
s3.bucket.name=lake
s3.part.size=5242880
flush.size=3
storage.class=io.confluent.connect.s3.storage.S3Storage
format.class=io.confluent.connect.s3.format.json.JsonFormat
schema.generator.class=io.confluent.connect.storage.hive.schema.DefaultSchemaGenerator
partitioner.class=io.confluent.connect.storage.partitioner.DefaultPartitioner
schema.compatibility=NONE
key.converter=org.apache.kafka.connect.storage.StringConverter
key.converter.schemas.enable=false`,
}

const problemsOf = (text: string) => {
  const entries = parseProperties(`name=shop${text}`).map(({ key, value }) => [key, value])
  return validate(Object.fromEntries(entries)).problems.map(({ message }) => message)
}

it.each(Object.entries(CONFIGS))('accepts the usual config for %s', (_, text) => {
  expect(problemsOf(text)).toEqual([])
})

it('refuses a source a converter that only reads', () => {
  const text = POSTGRES + AVRO.replace(/avro.AvroConverter(?=\nvalue)/g, 'json.JsonSchemaConverter')
  expect(problemsOf(text)).toEqual([expect.stringMatching(/value.converter: Only a sink/)])
})
