import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { text } from 'node:stream/consumers'
import { Kafka, type KafkaConfig, logLevel } from 'kafkajs'
import { selfSigned } from '../../src/security/self-signed.ts'
import { check } from '../runner/check.ts'
import { freePort } from '../servers/readiness.ts'
import { timeoutMs, until } from '../servers/until.ts'
import { EVERYTHING } from './chart.ts'
import { requireDashboardData } from './dashboard.ts'
import { RELEASE } from './helm.ts'
import { Load, PARTITIONS, TOPIC } from './load.ts'
import { Prometheus } from './prometheus.ts'
import { DOMAIN, StatefulSet } from './stateful-set.ts'

/** With the names that the manual asks for. */
export const { certificate, privateKey } = selfSigned(
  [`${RELEASE}-ottla.${DOMAIN}`, `*.${RELEASE}-ottla-nodes.${DOMAIN}`],
  Date.now(),
)
const PASSWORDS = { admin: 'of-the-admin', guest: 'of-a-guest', node: "of the:node's $(a)=;" }
const SECRETS = {
  certificate: { 'tls.crt': certificate, 'tls.key': privateKey, 'ca.crt': certificate },
  users: {
    users: `admin:${PASSWORDS.admin},guest:${PASSWORDS.guest}\n`,
    'node-password': `${PASSWORDS.node}\n`,
  },
}
const HOUR_MS = 3_600_000

export function clientOf(set: StatefulSet, security: Partial<KafkaConfig>): Kafka {
  return new Kafka({
    brokers: [set.bootstrap],
    logLevel: logLevel.NOTHING,
    connectionTimeout: 15_000,
    retry: { retries: 60, initialRetryTime: 50, maxRetryTime: 300 },
    ...security,
  })
}

function login(username: string, password: string): Partial<KafkaConfig> {
  return { ssl: { ca: certificate }, sasl: { mechanism: 'scram-sha-512', username, password } }
}

/** Three nodes with TLS, SASL and all services, watched by Prometheus. */
export async function checkRolling(): Promise<void> {
  const services: Record<string, object> = {}
  for (const name of Object.keys(EVERYTHING.services)) {
    services[name] = { enabled: true, port: await freePort() }
  }
  const config = { 'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 4 }
  const values = { ...EVERYTHING, services, config, shutdownDelaySeconds: 1 }
  const set = await StatefulSet.of(values, SECRETS)
  await set.startAll()
  const prometheus = await Prometheus.watch(set)
  const kafka = clientOf(set, login('admin', PASSWORDS.admin))
  const admin = kafka.admin()
  await admin.createTopics({
    topics: [{ topic: TOPIC, numPartitions: PARTITIONS }],
    timeout: timeoutMs,
  })
  const load = new Load(kafka)
  await load.progress()
  /** Returns the partitions of all topics that lack this node, or one of three replicas. */
  const lacking = async (ordinal: number) =>
    (await admin.fetchTopicMetadata()).topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(({ isr, replicas }) => !isr.includes(ordinal) || replicas.length !== 3)
        .map(({ partitionId }) => `${name}-${partitionId}`),
    )

  await checkSecurity(set)

  await check(
    'restart',
    'a rolling update by the probes loses no acknowledged record',
    async () => {
      for (const ordinal of set.ordinals.reverse()) {
        await set.delete(ordinal)
        await load.progress()
        await set.start(ordinal)
        await requireInSync(set, ordinal)
      }
      await load.progress()
      await load.verify('after-the-roll')
      const offline =
        'max_over_time(kafka_controller_kafkacontroller_offlinepartitionscount[1h]) > 0'
      deepEqual(await prometheus.query(offline), [])
    },
  )

  await check(
    'restart',
    'the log of that update has events, and no line per partition',
    async () => {
      const log = set.allPods.map((pod) => pod.log).join('')
      console.error(log)
      match(log, /"partitions":\d+,.*"this broker has caught up"/)
      deepEqual(log.match(/^.*("partition":|"level":"error").*$/gm), null)
      ok(log.split('\n').length < PARTITIONS)
    },
  )

  await check('restart', 'a pod with a new volume is ready once it has everything', async () => {
    await set.delete(1)
    set.deleteVolume(1)
    await set.start(1)
    await requireInSync(set, 1)
    await until('every topic has three replicas', async () => (await lacking(1)).length === 0)
  })

  await check('offsets', 'only a group that is behind raises an alert', async () => {
    await leaveBehind(kafka)
    const lagOf = async (group: string) =>
      (await prometheus.query(`ottla_consumergroup_lag_seconds{consumergroup="${group}"}`))[0]
    // Between its assignment and its commit, the group has the lag 0.
    const seconds = await until('the lag is scraped', async () => {
      const value = Number((await lagOf('stuck'))?.value[1])
      return value > 0 ? value : undefined
    })
    equal(Math.floor((seconds * 1_000) / HOUR_MS), 1)
    equal((await until('the lag is scraped', () => lagOf('done'))).value[1], '0')
    // Whether the disk of this machine is nearly full is not up to the suite.
    const alerts = async () =>
      (await prometheus.alerts()).filter((name) => !/(FillingUp|Hung)$/.test(name))
    await until('no other alert', async () => (await alerts()).join() === 'OttlaConsumerLag')
  })

  await check('admin', 'every query of the dashboard returns data', () =>
    requireDashboardData(prometheus),
  )

  await load.stop()
  await admin.disconnect()

  await check('restart', 'the loss of two nodes raises the alert for the quorum', async () => {
    await Promise.all(set.pods.slice(1).map((pod) => pod.kill()))
    await until('the alert', async () => (await prometheus.alerts()).includes('OttlaQuorumLost'))
  })
  await prometheus.stop()

  await check(
    'restart',
    'after a crash of all pods, all become ready with all records',
    async () => {
      await set.kill()
      await set.startAll()
      await load.verify('after-the-crash')
    },
  )
  await set.kill()
}

/** Asks the node itself, which is the first to have reason to say that it is ready. */
async function requireInSync(set: StatefulSet, ordinal: number): Promise<void> {
  const pod = set.pods[ordinal]!
  const brokers = [`${pod.name}.${RELEASE}-ottla-nodes.${DOMAIN}:${pod.port('client')}`]
  const admin = clientOf(set, { ...login('admin', PASSWORDS.admin), brokers }).admin()
  const { topics } = await admin.fetchTopicMetadata({ topics: [TOPIC] })
  await admin.disconnect()
  equal(topics[0]?.partitions.filter(({ isr }) => isr.includes(ordinal)).length, PARTITIONS)
}

/** On an idle topic with a record of an hour ago, the group `done` has read it, `stuck` has not. */
async function leaveBehind(kafka: Kafka): Promise<void> {
  const producer = kafka.producer()
  await producer.connect()
  const timestamp = String(Date.now() - HOUR_MS)
  await producer.send({ topic: 'idle', messages: [{ value: 'old', timestamp }] })
  await producer.disconnect()
  for (const [groupId, offset] of Object.entries({ stuck: '0', done: '1' })) {
    const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 })
    await consumer.subscribe({ topic: 'idle' })
    await consumer.run({ autoCommit: false, eachBatch: async () => undefined })
    await consumer.commitOffsets([{ topic: 'idle', partition: 0, offset }])
    await consumer.disconnect()
  }
}

async function checkSecurity(set: StatefulSet): Promise<void> {
  const pod = set.pods[0]!
  await check(
    'security',
    'clients need a password, and ACLs unless they are super users',
    async () => {
      const once = { retry: { retries: 0 } }
      const guest = login('guest', PASSWORDS.guest)
      const onInternal = { brokers: [`${set.host}:${pod.port('internal')}`] }
      for (const wrong of [
        login('admin', 'wrong'),
        login('ottla-node', `${PASSWORDS.node}\n.`),
        { ...guest, ...onInternal },
      ]) {
        await rejects(
          clientOf(set, { ...wrong, ...once })
            .admin()
            .connect(),
          /SASL/,
        )
      }
      const admin = clientOf(set, guest).admin()
      deepEqual(await admin.listTopics(), [])
      await admin.disconnect()
    },
  )

  await check(
    'security',
    'the services have the certificate and the users of the secrets',
    async () => {
      const requireStatus = async (status: number, service: string, path: string, auth: string) => {
        // On a loopback address, a port answers only to the names of this machine.
        const place = { host: set.host, servername: set.host, headers: { host: 'localhost' } }
        const request = { ...place, port: pod.port(service), path, auth, ca: certificate }
        const response = await new Promise<IncomingMessage>((resolve, reject) => {
          get(request, resolve).once('error', reject)
        })
        equal(response.statusCode, status, `${service}: ${await text(response)}`)
      }
      for (const [service, path] of Object.entries({
        registry: '/subjects',
        console: '/api/topics',
        http: '/topics',
      })) {
        await requireStatus(200, service, path, `admin:${PASSWORDS.admin}`)
        await requireStatus(401, service, path, 'admin:wrong')
      }
    },
  )

  await check('security', 'no log has a password or a key', async () => {
    for (const secret of [...Object.values(PASSWORDS), 'PRIVATE KEY']) {
      ok(set.pods.every(({ log }) => !log.includes(secret)))
    }
  })
}
