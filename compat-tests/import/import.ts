import { deepEqual, match } from 'node:assert/strict'
import type { Admin, Kafka, Producer } from 'kafkajs'
import { Tools } from '../cluster/tools.ts'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain, ottlaProcess } from '../servers/ottla.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import { testSettings } from '../servers/server.ts'
import { until } from '../servers/until.ts'
import { ACL, fill, GROUP, newKafka, settings } from './filled-cluster.ts'

// An Apache Kafka ends, `ottla import` copies its data, and Ottla takes its place at the same
// address. The clients go on.

print({ client: 'clients after an import from Apache Kafka', version: kafkaVersion })

for (const how of ['stop', 'kill'] as const) {
  const source = await startRealKafka({ ...testSettings, ...settings })
  const { address, dataDirectory = '' } = source
  const ottla = ottlaProcess({ ...testSettings, ...settings }, Number(address.split(':')[1]))
  const kafka = newKafka(address)
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
  const admin = kafka.admin()
  try {
    await producer.connect()
    await fill(address, producer)
    await admin.connect()
    const before = await contentOf(address, kafka, admin)
    await source[how]()
    await check('restart', `after a ${how}, the import copies everything`, async () => {
      const words = ['import', dataDirectory, '--data-dir', ottla.dataDirectory]
      const { stdout } = await run(process.execPath, [ottlaMain, ...words])
      match(stdout.toString(), /: 5 topics, \d+ partitions\.\nStart it with: /)
      await ottla.start()
      deepEqual(await contentOf(address, kafka, admin), before)
    })
    await checkClients(how, kafka, producer)
  } finally {
    await admin.disconnect()
    await producer.disconnect()
    await source.dispose()
    await ottla.dispose()
  }
}

/** Returns what stock clients see of the cluster. */
async function contentOf(address: string, kafka: Kafka, admin: Admin) {
  const tools = new Tools(address)
  const describe = (...what: string[]) => tools.call('kafka-configs', '--describe', ...what)
  try {
    const topics = await tools.call('kafka-topics', '--describe')
    const { resources: acls } = await admin.describeAcls(ACL)
    return {
      topics: topics.match(/Topic: \S+\s+TopicId: \S+\s+PartitionCount: \d+/g)?.sort(),
      users: await describe('--entity-type', 'users'),
      defaults: await describe('--entity-type', 'brokers', '--entity-default'),
      offsets: await admin.fetchOffsets({ groupId: GROUP, topics: ['codecs'] }),
      acls,
      codecs: await recordsOf(kafka, 'codecs', 15),
      transactions: await recordsOf(kafka, 'transactions', 1),
    }
  } finally {
    tools.end()
  }
}

/** Returns the records that a group is given, in the order of partitions and offsets. */
async function recordsOf(kafka: Kafka, topic: string, count: number, groupId = `all-${topic}`) {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 })
  const found: string[] = []
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await consumer.run({
    autoCommit: groupId === GROUP,
    eachMessage: async ({ partition, message: { offset, timestamp, key, value, headers } }) => {
      found.push([partition, offset, timestamp, key, value, headers?.['codec']].join(' '))
    },
  })
  await until(`${count} records of ${topic}`, () => found.length >= count)
  await consumer.disconnect()
  return found.sort()
}

async function checkClients(how: string, kafka: Kafka, producer: Producer): Promise<void> {
  await check('idempotence', `after a ${how}, a producer goes on with its sequence`, async () => {
    const sent = await producer.send({ topic: 'codecs', messages: [{ partition: 0, value: 'on' }] })
    deepEqual(sent[0]?.baseOffset, '10')
  })

  await check('groups', `after a ${how}, a group goes on at its offsets`, async () => {
    const records = await recordsOf(kafka, 'codecs', 4, GROUP)
    deepEqual(
      records.map((record) => record.split(' ', 2).join('@')),
      ['0@10', '0@7', '0@8', '0@9'],
    )
  })

  await check('transactions', `after a ${how}, an open transaction can be followed`, async () => {
    const id = { transactionalId: 'to undefined', idempotent: true, maxInFlightRequests: 1 }
    const writer = kafka.producer(id)
    await writer.connect()
    const transaction = await writer.transaction()
    await transaction.send({ topic: 'transactions', messages: [{ value: 'next' }] })
    await transaction.commit()
    await writer.disconnect()
    const [, next] = await recordsOf(kafka, 'transactions', 2)
    match(next ?? '', /next/)
  })

  await check('admin', `after a ${how}, compaction goes on`, async () => {
    await until('the first record is gone', async () => {
      // Only inactive segments are compacted, and a later record starts a new one.
      await producer.send({ topic: 'compacted', messages: [{ key: 'same', value: 'last' }] })
      const [first = ''] = await recordsOf(kafka, 'compacted', 1)
      return !first.startsWith('0 0 ')
    })
  })
}
