// The faults of nodes, each with the alerts that it must raise.
import { closeSync, openSync, renameSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { Producer } from '../../src/client/producer.ts'
import { TransactionalProducer } from '../../src/client/transactional-producer.ts'
import { selfSigned } from '../../src/security/self-signed.ts'
import { descendantsOf } from '../../test/process-tree.ts'
import { killIfThere } from '../postgres-sink/worker.ts'
import { until } from '../servers/until.ts'
import type { NodeScene, Setup } from './node-scene.ts'

interface NodeFault {
  readonly what: string
  readonly alerts: readonly string[]
  readonly setup?: Setup
  /** The alerts that the settings raise. Only the healthy cluster shows these quiet. */
  readonly ofSettings?: readonly string[]
  /** It may be empty if the settings are the fault. */
  cause(scene: NodeScene): unknown
}

const DAY_MS = 86_400_000
/** Within the first record of a segment. */
const RECORD_POSITION = 65
const RECORD = { topic: 't', key: Buffer.from('k'), value: Buffer.from('v'), headers: [] }
const ROLLING = { 'segment.ms': '1' }
const ONE_IN_SYNC = { 'min.insync.replicas': '1' }

function replaceWithFile(folder: string): void {
  renameSync(folder, `${folder}.away`)
  writeFileSync(folder, '')
}

async function untilPartition(
  { client }: NodeScene,
  what: string,
  isMet: (partition: { leaderId: number; isrNodes: readonly number[] }) => boolean,
): Promise<void> {
  const partition = async () => (await client.metadata(['t'])).topics[0]!.partitions[0]!
  await until(what, () => partition().then(isMet, () => false))
}

async function loseNodes(scene: NodeScene): Promise<void> {
  await scene.createTopic('alone', [3])
  await scene.createTopic('t', [1, 2, 3], { 'min.insync.replicas': '3' })
  await scene.node(3).kill()
  await scene.untilFired(['OttlaOfflinePartitions', 'OttlaUnderMinIsr', 'OttlaUnderReplicated'])
  await scene.node(2).kill()
}

async function electUncleanly(scene: NodeScene): Promise<void> {
  await scene.createTopic('t', [2, 3], ONE_IN_SYNC)
  await scene.node(3).stop()
  await scene.ottla('produce t -v lost')
  await scene.node(2).stop()
  await scene.node(3).start()
  await until('node 3 is back', async () => (await scene.client.nodes()).some(({ id }) => id === 3))
  await scene.ottla('kafka-leader-election --election-type unclean --topic t --partition 0')
  await scene.ottla('produce t -v other')
  await scene.node(2).start()
}

async function fenceLeader(scene: NodeScene): Promise<void> {
  await scene.createTopic('t', [2, 3], ONE_IN_SYNC)
  const producer = new Producer(scene.client, { acks: 1 })
  const write = async () => (await producer.send(RECORD)).delivery
  await write()
  scene.node(3).pause()
  // A fetch that is waiting still takes the first ones.
  for (let count = 0; count < 5; count++) await write()
  scene.node(2).pause()
  scene.node(3).resume()
  await untilPartition(scene, 'node 3 leads', ({ leaderId }) => leaderId === 3)
  scene.node(2).resume()
}

async function flipByte(scene: NodeScene): Promise<void> {
  await scene.createTopic('t', [1], ROLLING)
  for (const value of 'abc') await scene.ottla(`produce t -k k -v ${value}`)
  const file = openSync(join(scene.node().dataDirectory, `t-0/${'0'.repeat(20)}.log`), 'r+')
  writeSync(file, Buffer.of(255), 0, 1, RECORD_POSITION)
  closeSync(file)
  await scene.ottla('kafka-configs --alter --topic t --add-config cleanup.policy=compact')
}

async function leaveTransactionOpen(scene: NodeScene): Promise<void> {
  await scene.createTopic('t', [1])
  const producer = new TransactionalProducer(scene.client, { transactionalId: 'open' })
  await producer.init()
  await producer.begin()
  await (await producer.send(RECORD)).delivery
  scene.switchOn('clock-ahead')
}

async function abandonGroup(scene: NodeScene): Promise<void> {
  await scene.createTopic('t', [1], { 'ottla.backlog.groups': 'g', 'ottla.backlog.max.bytes': '1' })
  await scene.ottla('produce t -v read')
  await scene.ottla('consume t --group g --from start -n 1')
  for (const value of 'ab') await scene.ottla(`produce t -v ${value}`)
}

async function killServices(scene: NodeScene): Promise<void> {
  const killing = setInterval(() => {
    for (const pid of descendantsOf(scene.node().pid)) killIfThere(pid)
  }, 2_000)
  await scene.untilFired(['OttlaServicesDown']).finally(() => clearInterval(killing))
}

function expiringCertificate(_: number, folder: string) {
  const { privateKey, certificate } = selfSigned(['localhost'], Date.now() - 355 * DAY_MS)
  const file = join(folder, 'store.pem')
  writeFileSync(file, privateKey + certificate)
  return {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': file,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': file,
  }
}

/** The intervals are shortened like the times of the rules. */
export const withBucket = (_: number, folder: string) => ({
  'ottla.remote.storage.url': `file:${folder}/bucket`,
  'ottla.remote.backup.interval.ms': '2000',
  'remote.log.manager.task.interval.ms': '1000',
})

/** The longest come first. */
export const NODE_FAULTS: readonly NodeFault[] = [
  {
    what: 'the bucket is gone',
    alerts: ['OttlaUploadsBehind', 'OttlaBackupBehind'],
    setup: { settingsOf: withBucket },
    async cause(scene) {
      await scene.createTopic('t', [1], { ...ROLLING, 'remote.storage.enable': 'true' })
      replaceWithFile(join(scene.folder, 'bucket'))
      for (const value of 'abc') await scene.ottla(`produce t -v ${value}`)
      await scene.createTopic('new', [1])
    },
  },
  {
    what: 'one node of three dies, and then another',
    alerts: [
      ...['OttlaNodeDown', 'OttlaOfflinePartitions', 'OttlaUnderMinIsr'],
      ...['OttlaUnderReplicated', 'OttlaQuorumLost'],
    ],
    setup: { nodes: 3 },
    cause: loseNodes,
  },
  {
    what: 'a byte of a compacted log is wrong',
    alerts: ['OttlaLogDamaged', 'OttlaLogUncleanable'],
    setup: { settingsOf: () => ({ 'log.cleaner.backoff.ms': '500' }) },
    cause: flipByte,
  },
  {
    what: 'less than the reserve is free',
    alerts: ['OttlaDiskFull', 'OttlaDiskFillingUp'],
    setup: { settingsOf: () => ({ 'ottla.log.reserve.percent': '100' }) },
    ofSettings: ['OttlaDiskFull', 'OttlaDiskFillingUp'],
    cause() {},
  },
  {
    what: 'a node has another clock, and another setting',
    alerts: ['OttlaClocksDiffer', 'OttlaSettingsDiffer'],
    setup: { nodes: 3, settingsOf: (id) => ({ 'num.partitions': id === 3 ? '5' : '1' }) },
    ofSettings: ['OttlaSettingsDiffer'],
    cause: (scene) => scene.switchOn('clock-ahead', 3),
  },
  {
    what: 'a group stops reading',
    alerts: ['OttlaConsumerLag', 'OttlaProducersHeld'],
    cause: abandonGroup,
  },
  {
    what: 'nine of ten partitions are taken',
    alerts: ['OttlaLimitNear'],
    setup: { settingsOf: () => ({ 'ottla.partitions.per.broker.max': '10' }) },
    cause: (scene) => scene.ottla('topic create t -p 9'),
  },
  {
    what: 'the services end again and again',
    alerts: ['OttlaServicesDown'],
    setup: { settingsOf: () => ({ 'ottla.http.port': '0' }) },
    cause: killServices,
  },
  {
    what: 'an election is unclean',
    alerts: ['OttlaRecordsSetAside'],
    setup: { nodes: 3 },
    cause: electUncleanly,
  },
  {
    what: 'a leader with records of acks=1 is fenced',
    alerts: ['OttlaRecordsUnconfirmed'],
    setup: { nodes: 3 },
    cause: fenceLeader,
  },
  {
    what: 'a transaction is open for hours',
    alerts: ['OttlaLateTransactions'],
    setup: {
      settingsOf: () => ({
        'transaction.abort.timed.out.transaction.cleanup.interval.ms': '999999',
      }),
    },
    cause: leaveTransactionOpen,
  },
  {
    what: 'the disk hangs',
    alerts: ['OttlaDiskHung'],
    async cause(scene) {
      await scene.createTopic('t', [1])
      scene.switchOn('disk-hangs')
      const producer = new Producer(scene.client)
      // The last write gets no answer.
      const write = async () => (await producer.send(RECORD)).delivery
      void until('a write fails', () => write().then(() => false)).catch(() => {})
    },
  },
  {
    what: 'one of two log directories is gone',
    alerts: ['OttlaDiskFailed'],
    setup: { settingsOf: (_, folder) => ({ 'log.dirs': `${folder}/first,${folder}/second` }) },
    async cause(scene) {
      replaceWithFile(join(scene.folder, 'second'))
      await scene.ottla('topic create t -p 4').catch(() => {})
    },
  },
  { what: 'a node is suspended', alerts: ['OttlaNodeHung'], cause: ({ node }) => node().pause() },
  {
    what: 'a certificate ends in ten days',
    alerts: ['OttlaCertificateExpires'],
    setup: { settingsOf: expiringCertificate },
    ofSettings: ['OttlaCertificateExpires'],
    cause() {},
  },
  {
    what: 'Prometheus has no target',
    alerts: ['OttlaNotScraped'],
    cause: ({ prometheus }) => prometheus.scrape({}),
  },
]
