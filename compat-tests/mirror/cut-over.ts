// A Java application moves from three brokers of Apache Kafka to Ottla. One broker is killed under
// load, and another during the stop of the mirror.
import assert from 'node:assert/strict'
import { readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { startCluster } from '../servers/cluster.ts'
import { propertiesText } from '../servers/kafka-process.ts'
import { startOttla } from '../servers/ottla.ts'
import { type Server, testSettings } from '../servers/server.ts'
import { until } from '../servers/until.ts'
import { clientOf, must, recordsIn, segmentsOf, startShop, wordsFor } from './clients.ts'
import { startName } from './clusters.ts'

print({ client: 'a mirror of three brokers of Apache Kafka', version: kafkaVersion })
const ottla = await startOttla({ ...testSettings, 'transaction.state.log.num.partitions': '1' })
const kafka = await startCluster(
  {
    // Kafka's default: for so long, the partitions of a dead broker have no leader.
    'broker.session.timeout.ms': '9000',
    'log.cleaner.backoff.ms': '200',
    'log.cleaner.dedupe.buffer.size': '8388608',
  },
  { kind: 'kafka' },
).catch(async (error: unknown) => {
  await ottla.dispose()
  throw error
})
const [first, second, third] = kafka.nodes.map(({ process }) => process)
assert.ok(first && second && third)
const portOf = ({ address }: Server) => Number(address.split(':')[1])
const admin = clientOf(third).admin()

/** The first two brokers each lead a partition of every topic that has replicas. */
async function createTopics(): Promise<void> {
  const compacted = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' }
  const spread = [1, 2, 3].map((leader) => [leader, (leader % 3) + 1, ((leader + 1) % 3) + 1])
  const topic = (name: string, assignment: number[][], configs: Record<string, string>) => ({
    topic: name,
    replicaAssignment: assignment.map((replicas, partition) => ({ partition, replicas })),
    configEntries: Object.entries(configs).map(([name, value]) => ({ name, value })),
  })
  const topics = [
    topic('orders', spread, {}),
    topic('payments', spread, { ...compacted, 'segment.ms': '2000' }),
    topic('prices', spread, { ...compacted, 'segment.ms': '1' }),
    topic('rates', [[1]], { 'cleanup.policy': 'compact', 'min.insync.replicas': '1' }),
  ]
  await admin.createTopics({ topics, waitForLeaders: false })
  await until('the topics', async () => (await admin.listTopics()).includes('rates'))
  const producer = clientOf(kafka).producer({ idempotent: true })
  await producer.connect()
  for (let round = 0; round < 4; round++) {
    const timestamp = String(Date.now() - 60_000 + 100 * round)
    const messages = [0, 1, 2].flatMap((partition) =>
      [`once-${round}`, 'often'].map((key) => ({ partition, key, value: key, timestamp })),
    )
    await producer.send({ topic: 'prices', messages })
  }
  await producer.disconnect()
  // The cleaner keeps the last batch of an idempotent producer.
  const plain = clientOf(kafka).producer()
  await plain.connect()
  await plain.send({ topic: 'rates', messages: ['a', 'b'].map((key) => ({ key, value: key })) })
  await plain.send({ topic: 'rates', messages: [{ key: 'c', value: null }] })
  await plain.disconnect()
}

/** Leaves what a cleaner without KAFKA-17076 does, once the tombstone at the end has expired. */
function cleanTailOfRates(broker: Server): void {
  const [segment = ''] = segmentsOf(broker, 'rates-0')
  truncateSync(segment, 12 + readFileSync(segment).readInt32BE(8))
  for (const suffix of ['.index', '.timeindex']) rmSync(segment.replace(/\.log$/, suffix))
  writeFileSync(segment.replace(/0\.log$/, '3.log'), '')
}

/** Of the partition that the first broker has led. */
async function endOfOrders(server: Server): Promise<number> {
  const own = clientOf(server).admin()
  const offsets = await own.fetchTopicOffsets('orders').finally(() => own.disconnect())
  return Number(offsets.find(({ partition }) => partition === 0)?.high)
}

/** Each replica is compacted at its own pace. Only the keys of prices repeat. */
async function latestByKey(server: Server, topic: string): Promise<Map<string, string[]>> {
  const records = (await recordsIn(server, topic)).map((line) => line.split(' '))
  records.sort(([, one], [, other]) => Number(one) - Number(other))
  return new Map(records.map((fields) => [`${fields[0]} ${fields[2]}`, fields]))
}

async function partitionsOf(...topics: string[]) {
  return (await admin.fetchTopicMetadata({ topics })).topics.flatMap(({ partitions }) => partitions)
}

try {
  await createTopics()
  const name = await startName(portOf(third))
  const properties = join(kafka.folder, 'shop.properties')
  writeFileSync(properties, propertiesText({ 'bootstrap.servers': `127.0.0.1:${name.port}` }))
  const shop = startShop(properties)
  await until('compaction', async () => (await recordsIn(kafka, 'prices')).length === 18)
  await must(ottla, `mirror create old --source ${kafka.address} --exclude rates`)
  await shop('start')

  await check('restart', 'the mirror goes on when a broker is killed under load', async () => {
    await first.kill()
    await shop('go-on')
    const end = await endOfOrders(third)
    await until('the later orders', async () => (await endOfOrders(ottla)) >= end)
    cleanTailOfRates(first)
    await shop('stop-consumers')
    await shop('pause-producers')
    await first.start()
    await until('all replicas', async () =>
      (await partitionsOf('orders', 'payments', 'prices')).every(({ isr }) => isr.length === 3),
    )
  })

  await check('consume', 'a log whose last offset has no batch is read and copied', async () => {
    assert.equal((await admin.fetchTopicOffsets('rates'))[0]?.high, '3')
    assert.equal(await must(third, 'consume rates --from start -e'), 'a\nb\n')
    await must(ottla, `mirror create old --source ${kafka.address} --replace`)
    await until('no lag', async () => {
      const { lagRecords, topics } = JSON.parse(await must(ottla, 'mirror describe old -o json'))
      return topics.length === 4 && lagRecords === 0
    })
    assert.deepEqual(await recordsIn(ottla, 'rates'), ['0 0 a 1', '0 1 b 1'])
  })

  await check('restart', 'the stop outlasts the death of a leader', async () => {
    assert.ok((await partitionsOf('orders')).some(({ leader }) => leader === 2))
    const stop = new Command(process.execPath, wordsFor(ottla, 'mirror stop old'))
    await until('the stop waits', () => stop.complaints.includes('quiet for'))
    await second.kill()
    const { code, stdout, stderr } = await stop.finish(200_000)
    assert.equal(code, 0, stderr)
    assert.match(stderr, /the source: /)
    assert.equal(stdout.toString(), 'stopped the mirror old: 4 topics accept writes now\n')
  })

  await check('transactions', 'compacted and transactional topics are the same', async () => {
    for (const topic of ['orders', 'payments', 'prices']) {
      const records = await latestByKey(third, topic)
      assert.ok(records.size > 0)
      assert.deepEqual(await latestByKey(ottla, topic), records)
    }
  })

  await check('groups', 'the application goes on, with nothing lost or repeated', async () => {
    name.moveTo(portOf(ottla))
    await Promise.all([first.kill(), third.kill()])
    await shop('start')
    await shop('verify')
    assert.doesNotMatch(ottla.log(), /"level":"error"/)
  })
} finally {
  await Promise.all([kafka.dispose(), ottla.dispose()])
}
process.exit()
