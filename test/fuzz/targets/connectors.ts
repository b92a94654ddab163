import { prepareLinearPatterns } from '../../../src/base/linear-pattern.ts'
import { AllowedHosts } from '../../../src/services/connect/runtime/limits/hosts.ts'
import { referencesIn } from '../../../src/services/connect/runtime/limits/references.ts'
import { validate } from '../../../src/services/connect/validation/validate.ts'
import { oneOf, type Parser, Refused } from '../parser.ts'

await prepareLinearPatterns()

const hosts = new AllowedHosts(['public', '*.example', '10.0.0.0/8'])

/** A line for each key. References and folders are not followed, since that opens files. */
function readConfig(input: Buffer): void {
  const config = Object.fromEntries(
    `${input}`.split('\n').map((line) => {
      const [key = ''] = line.split('=', 1)
      return [key, line.slice(key.length + 1)]
    }),
  )
  referencesIn(config)
  const { settings } = validate(config, { resolved: config })
  if (settings === undefined) throw new Refused(validate(config).problems[0]?.message)
  const { definition, config: own } = settings.connector
  for (const place of definition.locations(own)) if ('host' in place) hosts.refuseHost(place.host)
}

const SOURCE = `connector.class=PostgresConnector
topic.prefix=shop
database.hostname=db.example
database.user=u
database.dbname=shop
`
const SINK = `connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
connection.url=jdbc:postgresql://[::1]:5432/shop?user=u&sslmode=require
`

const CONFIGS = [
  `${SOURCE}database.password=\${env:PASSWORD}
table.include.list=public\\.(orders|items),a\\..*
column.exclude.list=.*\\.secret
message.key.columns=public.orders:id,n;a.b:c
unavailable.value.placeholder=hex:00ff
topic.creation.default.partitions=3
topic.creation.default.cleanup.policy=compact`,
  `${SOURCE}transforms=a,b
transforms.a.type=EventRouter
transforms.a.table.fields.additional.placement=type:header:kind,n:envelope
transforms.a.route.topic.replacement=out.\${routedByValue}
transforms.b.type=RegexRouter
transforms.b.regex=shop\\.(?<n>\\w{1,9})
transforms.b.replacement=a.$1`,
  `${SINK}topics=a,b
insert.mode=upsert
primary.key.mode=record_key
primary.key.fields=id,n
collection.name.format=copy.\${topic}
field.include.list=a:id,n
value.converter=AvroConverter
value.converter.schema.registry.url=https://u:p@a.example/r,http://10.0.0.1:8081
errors.tolerance=all
errors.deadletterqueue.topic.name=dead`,
  `connector.class=io.confluent.connect.jdbc.JdbcSinkConnector
connection.url=jdbc:postgresql://db.example/shop
connection.user=u
topics.regex=shop\\..+
table.name.format=a_\${topic}
value.converter=JsonConverter
value.converter.schema.content={"type":"struct","fields":[{"field":"a","type":"int32"}]}`,
  `connector.class=S3SinkConnector
topics=a
s3.bucket.name=lake
store.url=https://s3.example:9000
aws.access.key.id=a
aws.secret.access.key=b
format.class=io.confluent.connect.s3.format.parquet.ParquetFormat
flush.size=5
topics.dir=a/b
partitioner.class=io.confluent.connect.storage.partitioner.TimeBasedPartitioner
path.format='year'=YYYY/MM/dd/HH
partition.duration.ms=3600000
timezone=Europe/Oslo
transforms=a
transforms.a.type=ExtractNewRecordState
transforms.a.add.fields=op,source.lsn:position`,
]

export const parsers: readonly Parser[] = [
  {
    name: 'configs',
    seeds: CONFIGS.map((config) => `name=a\n${config}`),
    isRefusal: oneOf(Refused),
    run: readConfig,
  },
]
