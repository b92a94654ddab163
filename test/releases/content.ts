import { Kafka, logLevel } from 'kafkajs'
import { until } from '../../compat-tests/servers/until.ts'
import { BrokerClient } from '../broker-client.ts'
import { batchOf } from '../hostile/batches.ts'
import { endInput } from '../unit/cli/process.ts'
import type { Deployment } from './deployments.ts'

export const LOGIN = { mechanism: 'scram-sha-512', username: 'shop', password: 'secret' } as const
const TRANSACTIONAL_ID = 'checkout'

const SCHEMAS = {
  'orders-value': {
    schema: '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}',
  },
  'prices-value': {
    schemaType: 'PROTOBUF',
    schema: 'syntax = "proto3"; message Price { string sku = 1; int64 cents = 2; }',
  },
  'payments-value': { schemaType: 'JSON', schema: '{"type":"object","required":["id"]}' },
}

export function kafkaOf(brokers: string[], sasl?: typeof LOGIN): Kafka {
  const retry = { retries: 100, initialRetryTime: 30, maxRetryTime: 300 }
  const options = { brokers, logLevel: logLevel.NOTHING, retry, connectionTimeout: 30_000 }
  return new Kafka(sasl === undefined ? options : { ...options, sasl })
}

export async function told(deployment: Deployment, line: string, input = ''): Promise<string> {
  const command = deployment.ottla(...line.split(' '))
  endInput(command.process, input)
  const { code, stdout, stderr } = await command.end()
  if (code !== 0) throw new Error(`ottla ${line} ended with ${code}: ${stdout}${stderr}`)
  return stdout
}

export const linesOf = (count: number, line: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => `${line(index)}\n`).join('')

/** Stores a little of everything. */
export async function fill(deployment: Deployment): Promise<void> {
  const ottla = (line: string, input?: string) => told(deployment, line, input)
  await ottla('topic create orders -p 2 -c max.message.bytes=2000000')
  await ottla('topic create payments unchecked deleted -p 1')
  await ottla('topic delete deleted')
  for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
    const orders = linesOf(4, (index) => `${codec}-${index}:Bestellung ${index} für ${codec}`)
    await ottla(`produce orders -K : -H codec=${codec} -z ${codec}`, orders)
  }
  await ottla('topic trim orders --partition 0 --before 1')
  await fillCompacted(deployment)
  await ottla('consume orders -g billing --from start -n 7')
  await ottla(
    'kafka-share-groups --reset-offsets --group packers --topic orders --to-earliest --execute',
  )
  await ottla(`user create ${LOGIN.username} -p ${LOGIN.password}`)
  await ottla('acl create --allow shop --operation write -t order*')
  await ottla('acl create --allow shop --operation describe -t payments')
  await ottla('quota set -u shop producer_byte_rate=1048576')
  await ottla('config set log.cleaner.delete.retention.ms=172800000')
  for (const [subject, schema] of Object.entries(SCHEMAS)) {
    await registry(deployment, `/subjects/${subject}/versions`, 'POST', schema)
  }
  await registry(deployment, '/config/orders-value', 'PUT', { compatibility: 'FULL' })
  await fillUnchecked(deployment)
  await fillTransactions(deployment)
}

async function fillCompacted(deployment: Deployment): Promise<void> {
  const ottla = (line: string, input?: string) => told(deployment, line, input)
  const configs = '-c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0'
  await ottla(`topic create prices -p 1 ${configs}`)
  await ottla(
    'produce prices -K : -z lz4',
    linesOf(9, (index) => `sku-${index % 3}:${index}`),
  )
  await ottla('produce prices -k sku-9 -v 9')
  const count = async () => (await ottla('consume prices --from start -e')).split('\n').length - 1
  await until('the compaction of prices', async () => (await count()) === 4)
}

/** A batch that is not gzip, between two good ones. */
async function fillUnchecked(deployment: Deployment): Promise<void> {
  await told(deployment, 'produce unchecked -v before')
  const fields = { attributes: 1, payload: Buffer.from('not gzip') }
  const records = batchOf([], { ...fields, recordCount: 1, lastOffsetDelta: 0 })
  // One of them is the leader.
  for (const address of deployment.brokers) {
    const [host, port] = address.split(':')
    const client = await BrokerClient.connect(Number(port), host)
    const topicData = [{ name: 'unchecked', partitionData: [{ index: 0, records }] }]
    await client.send('Produce', 9, { acks: -1, timeoutMs: 30_000, topicData })
    client.close()
  }
  await told(deployment, 'produce unchecked -v after')
}

/** One that is committed, with offsets; one that is aborted; and one that stays open. */
export async function fillTransactions({ brokers }: Deployment): Promise<void> {
  const options = { transactionalId: TRANSACTIONAL_ID, transactionTimeout: 900_000 }
  const producer = kafkaOf(brokers).producer(options)
  await producer.connect()
  for (const value of ['committed', 'aborted', 'open']) {
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'payments', messages: [{ value }] })
    const partitions = [{ partition: 1, offset: value === 'committed' ? '2' : '3' }]
    const topics = [{ topic: 'orders', partitions }]
    await transaction.sendOffsets({ consumerGroupId: 'ledger', topics })
    if (value === 'committed') await transaction.commit()
    if (value === 'aborted') await transaction.abort()
  }
  await producer.disconnect()
}

async function registry(
  { registryUrl }: Deployment,
  path: string,
  method = 'GET',
  body?: object,
): Promise<unknown> {
  const init = body === undefined ? { method } : { method, body: JSON.stringify(body) }
  const response = await fetch(registryUrl + path, init)
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`)
  return response.json()
}

/** Lets the producer of the open transaction come back, which aborts that and commits another. */
export async function resume({ brokers }: Deployment): Promise<void> {
  const producer = kafkaOf(brokers).producer({ transactionalId: TRANSACTIONAL_ID })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'payments', messages: [{ value: 'resumed' }] })
  await transaction.commit()
  await producer.disconnect()
}

/**
 * Returns what `fill` has stored, as the commands and the registry show it. Call `resume` first.
 */
export async function contentOf(deployment: Deployment) {
  const ottla = (line: string) => told(deployment, line)
  const json = async (line: string): Promise<unknown> => JSON.parse(await ottla(`${line} -o json`))
  // Partitions arrive in any order.
  const records = async (topic: string) =>
    (await ottla(`consume ${topic} --from start -e -o json`)).trimEnd().split('\n').sort()
  const payments = (more = '') => ottla(`consume payments --from start -e${more}`)
  await until('the commit', async () => (await payments(' --committed')).includes('resumed'))
  // Up to 0.8.0, the command lacks this option, and prints aborted records by default.
  const all = (await ottla('consume --help')).includes('--uncommitted') ? ' --uncommitted' : ''
  const admin = kafkaOf(deployment.brokers).admin()
  await admin.connect()
  // Leaders are balanced soon after the start, and kafkajs does not wait for a new coordinator.
  const fetchOffsets = (groupId: string) =>
    admin.fetchOffsets({ groupId, topics: ['orders'] }).catch((error) => {
      if (!/^(GROUP_LOAD_IN_PROGRESS|NOT_COORDINATOR_FOR_GROUP)$/.test(error.type)) throw error
      return undefined
    })
  const offsetsOf = async (groupId: string) =>
    (await until('a coordinator that has loaded', () => fetchOffsets(groupId)))
      .flatMap(({ partitions }) =>
        partitions.map(({ partition, offset }) => `${partition}@${offset}`),
      )
      .sort()
  const offsets = { billing: await offsetsOf('billing'), ledger: await offsetsOf('ledger') }
  await admin.disconnect()
  const topics: { name: string }[] = JSON.parse(await ottla('topic list --internal -o json'))
  return {
    // `_schemas` is listed only with the internal topics of the broker.
    topics: topics.filter(({ name }) => !name.startsWith('__')),
    configs: [await json('config get -t orders'), await json('config get -t prices')],
    clusterConfig: await json('config get log.cleaner.delete.retention.ms'),
    orders: (await records('orders')).map((line): unknown => JSON.parse(line)),
    prices: (await records('prices')).map((line): unknown => JSON.parse(line)),
    payments: { all: await payments(all), committed: await payments(' --committed') },
    offsets,
    shareOffsets: await ottla('kafka-share-groups --describe --group packers'),
    users: await json('user list'),
    acls: await json('acl list'),
    quotas: await json('quota list'),
    schemas: await registry(deployment, '/schemas'),
    compatibility: await registry(deployment, '/config/orders-value'),
  }
}
