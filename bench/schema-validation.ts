import { parseArgs } from 'node:util'
import { startOttla } from '../compat-tests/servers/ottla.ts'
import { freePort } from '../compat-tests/servers/readiness.ts'
import { until } from '../compat-tests/servers/until.ts'
import { createTopic, deleteTopics } from '../src/client/topics.ts'
import { buildBatch } from '../src/records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../src/records/codecs/codec.ts'
import { recompress } from '../src/records/decompress.ts'
import { formatOf } from '../src/services/schemas/formats/formats.ts'
import { withSchemaId } from '../src/services/schemas/wire-format.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { median, processorMs } from './measuring.ts'

// Measures what schema validation and a backlog limit cost a producer: its rate, and the processor
// time of the broker's own process per record, as ratios to a plain topic with the same batches.
// Content is checked in other processes, so there only the rate tells.
//
//     node bench/schema-validation.ts [--seconds 1] [--rounds 5] [--records 100] [--zstd]

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '5' },
    records: { type: 'string', default: '100' },
    zstd: { type: 'boolean', default: false },
  },
})
const [seconds, rounds, records] = [values.seconds, values.rounds, values.records].map(Number) as [
  number,
  number,
  number,
]
const [CONNECTIONS, IN_FLIGHT, ZSTD] = [2, 5, 4]
const FIELDS = ['customer', 'sku', 'street', 'city', 'note']
const SCHEMAS = {
  AVRO: JSON.stringify({
    type: 'record',
    name: 'Order',
    fields: FIELDS.map((name) => ({ name, type: 'string' })),
  }),
  PROTOBUF: `syntax = "proto3"; message Order { ${FIELDS.map((name, at) => `string ${name} = ${at + 1};`).join(' ')} }`,
  JSON: JSON.stringify({
    type: 'object',
    required: FIELDS,
    properties: Object.fromEntries(FIELDS.map((name) => [name, { type: 'string' }])),
  }),
}
const IDS = { 'confluent.value.schema.validation': 'true' }
const CONTENT = { ...IDS, 'ottla.schema.validation': 'content' }
const BACKLOG = { 'ottla.backlog.groups': 'g', 'ottla.backlog.max.bytes': `${2 ** 40}` }
const ROWS = [
  { name: 'plain', type: 'AVRO', configs: {} },
  { name: 'ids', type: 'AVRO', configs: IDS },
  { name: 'backlog limit, not reached', type: 'AVRO', configs: BACKLOG },
  { name: 'content, Avro', type: 'AVRO', configs: CONTENT },
  { name: 'content, Protobuf', type: 'PROTOBUF', configs: CONTENT },
  { name: 'content, JSON Schema', type: 'JSON', configs: CONTENT },
] as const

const registryPort = await freePort()
const registryUrl = `http://127.0.0.1:${registryPort}`
const server = await startOttla({ 'ottla.schema.registry.port': `${registryPort}` })
const client = await clusterClient(server.address, { timeoutMs: 30_000 })
try {
  // The registry opens its port after the broker's.
  await until('the registry', () =>
    fetch(`${registryUrl}/subjects`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  const batches = await Promise.all(ROWS.map(({ type }, index) => batchFor(`t${index}`, type)))
  const turns = ROWS.map((): { rate: number; cpuNs: number }[] => [])
  // The first round warms up.
  for (let round = 0; round <= rounds; round++) {
    for (const place of ROWS.keys()) {
      const index = round % 2 === 0 ? place : ROWS.length - 1 - place
      const turn = await turnOf(`t${index}`, ROWS[index]!.configs, batches[index]!)
      if (round > 0) turns[index]!.push(turn)
    }
    console.error(`round ${round} of ${rounds}`)
  }
  console.log('| topic | records/s | ratio | ns of the broker per record | ratio |')
  console.log('| --- | ---: | ---: | ---: | ---: |')
  for (const [index, { name }] of ROWS.entries()) {
    const cells = (['rate', 'cpuNs'] as const).flatMap((figure) => [
      Math.round(median(turns[index]!.map((turn) => turn[figure]))),
      median(turns[index]!.map((turn, round) => turn[figure] / turns[0]![round]![figure])).toFixed(
        2,
      ),
    ])
    console.log(`| ${name} | ${cells.join(' | ')} |`)
  }
} finally {
  client.close()
  await server.dispose()
}

/** Registers the schema, and returns orders of about 150 bytes. */
async function batchFor(topic: string, schemaType: keyof typeof SCHEMAS): Promise<Buffer> {
  const schema = SCHEMAS[schemaType]
  const response = await fetch(`${registryUrl}/subjects/${topic}-value/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schemaType, schema }),
  })
  const { id } = (await response.json()) as { id: number }
  const parsed = formatOf(schemaType).parse(schema, [])
  const orders = Array.from({ length: records }, (_, index) => {
    const order = FIELDS.map((name) => [name, `${name} ${Math.random()}`])
    const data = parsed.fromJson(JSON.stringify(Object.fromEntries(order)))
    return { key: Buffer.from(`order-${index}`), value: withSchemaId(id, data) }
  })
  const batch = buildBatch({ records: orders, timestampMs: Date.now() })
  return values.zstd ? recompress(batch, ZSTD, 3, DEFAULT_DECOMPRESSION_LIMITS) : batch
}

async function turnOf(name: string, configs: Record<string, string>, batch: Buffer) {
  await createTopic(client, { name, partitionCount: 1, configs: new Map(Object.entries(configs)) })
  const port = Number(server.address.split(':')[1])
  const connections = await Promise.all(
    Array.from({ length: CONNECTIONS }, () => BrokerClient.connect(port)),
  )
  const topicData = [{ name, partitionData: [{ index: 0, records: batch }] }]
  const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
  const send = async (connection: BrokerClient) => {
    const [answer] = (await connection.send('Produce', 9, request)).responses[0]!.partitionResponses
    if (answer?.errorCode !== 0) throw new Error(`refused: ${JSON.stringify(answer)}`)
  }
  await Promise.all(connections.map(send))
  const [startMs, startCpuMs] = [performance.now(), processorMs(server.pid)]
  let sent = 0
  const keepSending = async (connection: BrokerClient) => {
    for (; performance.now() - startMs < seconds * 1_000; sent += records) await send(connection)
  }
  await Promise.all(
    connections.flatMap((each) => Array.from({ length: IN_FLIGHT }, () => keepSending(each))),
  )
  const rate = (sent * 1_000) / (performance.now() - startMs)
  const cpuNs = ((processorMs(server.pid) - startCpuMs) * 1e6) / sent
  for (const connection of connections) connection.close()
  await deleteTopics(client, [name])
  return { rate, cpuNs }
}
