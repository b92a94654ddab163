// A Java application moves under load from Apache Kafka, with SASL over TLS, to Ottla.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { check, print } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { kafkaVersion, kcat } from '../runner/toolchains.ts'
import type { Server } from '../servers/server.ts'
import { until } from '../servers/until.ts'
import { attempt, clientOf, must, recordsIn, segmentsOf, startShop } from './clients.ts'
import { startClusters } from './clusters.ts'

print({ client: 'a mirror of Apache Kafka', version: kafkaVersion })
const { kafka, ottla, moveName, propertiesOf } = await startClusters()

const described = async () => JSON.parse(await must(ottla, 'mirror describe old -o json'))
const bytesOf = (server: Server, partition: string) =>
  Buffer.concat(segmentsOf(server, partition).map((path) => readFileSync(path)))

/** Leaves old segments only in the remote tier, a compacted topic with gaps, and a later start. */
async function fillKafka(): Promise<void> {
  const entries = (configs: Record<string, string>) =>
    Object.entries(configs).map(([name, value]) => ({ name, value }))
  const rolling = { 'segment.ms': '1' }
  const tiered = { 'remote.storage.enable': 'true', 'local.retention.ms': '1' }
  const compacted = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' }
  const admin = clientOf(kafka).admin()
  const topics = [
    { topic: 'orders', numPartitions: 3 },
    { topic: 'payments', numPartitions: 1 },
    { topic: 'history', numPartitions: 1, configEntries: entries({ ...rolling, ...tiered }) },
    { topic: 'prices', numPartitions: 1, configEntries: entries({ ...rolling, ...compacted }) },
  ]
  await admin.createTopics({ topics, waitForLeaders: false })
  await until('the topics', async () => (await admin.listTopics()).includes('prices'))
  const producer = clientOf(kafka).producer({ idempotent: true })
  await producer.connect()
  for (let round = 0; round < 4; round++) {
    const timestamp = String(Date.now() - 60_000 + 100 * round)
    const messages = [`once-${round}`, 'often'].map((key) => ({ key, value: key, timestamp }))
    for (const topic of ['history', 'prices']) await producer.send({ topic, messages })
  }
  // kafkajs finds the leaders only in cached metadata.
  await admin.fetchTopicOffsets('history')
  await admin.deleteTopicRecords({ topic: 'history', partitions: [{ partition: 0, offset: '1' }] })
  await Promise.all([producer.disconnect(), admin.disconnect()])
  const shop = '--allow shop --topic orders --topic payments --group shop --transactional-id shop'
  const mirror = '--allow mirror --operation read --operation describe-configs --topic *'
  const cluster = '--allow mirror --operation describe --cluster --group *'
  await Promise.all([shop, mirror, cluster].map((words) => must(kafka, `acl create ${words}`)))
}

try {
  const shop = startShop(propertiesOf('shop'))
  await fillKafka()
  await shop('start')

  await check(
    'security',
    'a wrong password gets one error, which does not contain it',
    async () => {
      const line = `mirror create old --source-config ${propertiesOf('mirror', 'not-the-secret')}`
      const { code, stderr } = await attempt(ottla, line)
      assert.equal(code, 1)
      // On a busy machine, a line of progress comes first.
      const errors = stderr.replace(/^still trying: \S+ has not answered yet\n/, '')
      assert.match(errors, /^ottla: the source: the credentials are refused: .*\n$/)
      assert.doesNotMatch(stderr + ottla.log(), /not-the-secret/)
    },
  )

  await check('consume', 'a remote tier, a later start and gaps are copied', async () => {
    const isLocal = () =>
      segmentsOf(kafka, 'history-0').some((path) => /0{19}[02]\.log$/.test(path))
    await until('old segments are only remote', () => !isLocal())
    await until('compaction', async () => (await recordsIn(kafka, 'prices')).length === 6)
    const created = await must(ottla, `mirror create old --source-config ${propertiesOf('mirror')}`)
    assert.match(created, /history: configs that this cluster does not take: .*remote\.storage/)
    const history = await recordsIn(kafka, 'history')
    assert.equal(history.length, 7)
    await until(
      'history',
      async () => String(await recordsIn(ottla, 'history')) === String(history),
    )
    const isSame = async () =>
      String(await recordsIn(ottla, 'prices')) === String(await recordsIn(kafka, 'prices'))
    await until('prices', isSame)
  })

  await check('produce', 'the copy refuses producers', async () => {
    const producing = new Command(kcat(), ['-P', '-b', ottla.address, '-t', 'orders'], {
      input: 'x\n',
    })
    assert.match((await producing.finish()).stderr, /Policy violation/)
  })

  await check('restart', 'the mirror goes on after a kill, under load', async () => {
    await ottla.kill()
    await shop('go-on')
    await ottla.start()
    await until('a stop that sees the producers', async () => {
      const { code, stderr } = await attempt(ottla, 'mirror stop old --timeout 1')
      assert.equal(code, 1)
      return stderr.includes('producers still write at the source')
    })
    await until('no problem', async () => (await described()).state === 'copying')
  })

  await check(
    'transactions',
    "the segments have Kafka's bytes, with aborts and markers",
    async () => {
      await shop('stop-consumers')
      await shop('pause-producers')
      for (const partition of ['orders-0', 'orders-1', 'orders-2', 'payments-0']) {
        assert.ok(bytesOf(kafka, partition).length > 0)
        await until(partition, () => bytesOf(ottla, partition).equals(bytesOf(kafka, partition)))
      }
    },
  )

  await check(
    'groups',
    'a group and a running producer move, with nothing lost or repeated',
    async () => {
      assert.match(
        await must(ottla, 'mirror stop old'),
        /^stopped the mirror old: 4 topics .*\nwarning: users .*\nwarning: ACLs on the cluster .*\n$/,
      )
      moveName()
      await kafka.kill()
      await shop('start')
      await shop('verify')
      assert.doesNotMatch(ottla.log(), /mirror-secret|"level":"error"/)
    },
  )

  await check(
    'consume',
    'librdkafka and kafkajs skip the entry that forgets producers',
    async () => {
      const payments = await recordsIn(ottla, 'payments')
      const consumer = clientOf(ottla).consumer({ groupId: 'kafkajs', maxWaitTimeInMs: 100 })
      const read: string[] = []
      await consumer.subscribe({ topics: ['payments'], fromBeginning: true })
      await consumer.run({
        eachMessage: async ({ message: { offset, key, value } }) => {
          read.push(`0 ${offset} ${key} ${value?.length}`)
        },
      })
      await until('all payments', () => read.length >= payments.length)
      await consumer.disconnect()
      assert.deepEqual(read.sort(), payments)
    },
  )
} finally {
  await Promise.all([kafka.dispose(), ottla.dispose()])
}
process.exit()
