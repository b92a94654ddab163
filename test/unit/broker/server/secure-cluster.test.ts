import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  Kafka,
  logLevel,
  ResourcePatternTypes,
} from 'kafkajs'
import { afterEach, expect, test } from 'vitest'
import type { BrokerKey } from '../../../../src/config/broker-config.ts'
import { reservedPorts } from '../../../../src/env/free-ports.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { PauseAwareClock } from '../../../../src/env/pause-aware-clock.ts'
import { selfSigned } from '../../../../src/security/self-signed.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

const log: LogLine[] = []
const logger = recordingLogger(log, ['warn', 'error'])
const made = selfSigned([HOST], Date.now())
let nodes: TestBroker[] = []

afterEach(async () => {
  await Promise.all(nodes.map((node) => node.close()))
  nodes = []
})

const login = (module: string) =>
  `org.apache.kafka.common.security.${module} required username="node" password="node-secret";`

/**
 * Three nodes without plaintext listeners; the listeners for brokers and controllers use different
 * mechanisms.
 */
async function startCluster(
  settings: Partial<Record<BrokerKey, string>> = {},
): Promise<readonly string[]> {
  const ports = await reservedPorts(new NodeNetwork({ logger }), HOST, 6)
  const ids = [0, 1, 2]
  const shared = {
    'ottla.cluster.id': 'AAAAAAAAAAAAAAAAAAAAAQ',
    'process.roles': 'broker,controller',
    'listener.security.protocol.map': 'CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL',
    'controller.listener.names': 'CONTROLLER',
    'inter.broker.listener.name': 'CLIENTS',
    'controller.quorum.voters': ids.map((id) => `${id}@${HOST}:${ports[3 + id]}`).join(','),
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512,PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-512',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'listener.name.clients.scram-sha-512.sasl.jaas.config': login('scram.ScramLoginModule'),
    'listener.name.controller.plain.sasl.jaas.config': login('plain.PlainLoginModule'),
    'ottla.sasl.users': 'node:node-secret,ann:ann-secret',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:node',
    'ssl.keystore.key': made.privateKey,
    'ssl.keystore.certificate.chain': made.certificate,
    'ssl.truststore.certificates': made.certificate,
    'default.replication.factor': '3',
    'min.insync.replicas': '2',
    'broker.heartbeat.interval.ms': '200',
    ...settings,
  }
  nodes = await Promise.all(
    ids.map((id) => {
      const listeners = `CLIENTS://${HOST}:${ports[id]},CONTROLLER://${HOST}:${ports[3 + id]}`
      const clock = new PauseAwareClock(new NodeClock())
      return startTestBroker({ ...shared, 'node.id': String(id), listeners }, logger, clock)
    }),
  )
  return ids.map((id) => `${HOST}:${ports[id]}`)
}

function clientOf(brokers: readonly string[], username: string): Kafka {
  return new Kafka({
    brokers: [...brokers],
    ssl: { ca: made.certificate },
    sasl: { mechanism: 'scram-sha-512', username, password: `${username}-secret` },
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
}

test('a cluster without plaintext connections replicates and elects leaders', async () => {
  const brokers = await startCluster()
  const node = clientOf(brokers, 'node')
  const admin = node.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: 3 }], timeout: 30_000 })
  const producer = node.producer()
  await producer.connect()
  // At least two of three nodes have acknowledged it, so the nodes fetch from each other.
  const values = Array.from({ length: 10 }, (_, n) => ({ key: String(n), value: 'x' }))
  await producer.send({ topic: 't', acks: -1, messages: values })
  const { topics } = await admin.fetchTopicMetadata({ topics: ['t'] })
  expect(new Set(topics[0]!.partitions.map(({ leader }) => leader)).size).toBe(3)
  await producer.disconnect()
  await admin.disconnect()
  expect(log.filter(({ level }) => level === 'error')).toEqual([])
})

test('a producer follows its partition to a new leader, although nodes may not write to the topic', async () => {
  const brokers = await startCluster({
    'allow.everyone.if.no.acl.found': 'true',
    'super.users': 'User:nobody',
  })
  const admin = await connected(clientOf(brokers, 'node').admin())
  const replicaAssignment = [{ partition: 0, replicas: [0] }]
  await admin.createTopics({ topics: [{ topic: 't', replicaAssignment }], timeout: 30_000 })
  const allowed = {
    resourceType: AclResourceTypes.TOPIC,
    resourceName: 't',
    resourcePatternType: ResourcePatternTypes.LITERAL,
    host: '*',
    permissionType: AclPermissionTypes.ALLOW,
  }
  await admin.createAcls({
    acl: [
      { ...allowed, principal: 'User:ann', operation: AclOperationTypes.WRITE },
      { ...allowed, principal: 'User:node', operation: AclOperationTypes.ALTER },
    ],
  })
  const producer = await connected(clientOf(brokers, 'ann').producer())
  const send = () => producer.send({ topic: 't', messages: [{ value: 'x' }] })
  await send()
  const moved = [{ partition: 0, replicas: [1] }]
  await admin.alterPartitionReassignments({ topics: [{ topic: 't', partitionAssignment: moved }] })
  const leader = async () => {
    const { topics } = await admin.fetchTopicMetadata({ topics: ['t'] })
    return topics[0]!.partitions[0]!.leader
  }
  await expect.poll(leader, { timeout: 30_000 }).toBe(1)
  expect(await send()).toMatchObject([{ errorCode: 0, baseOffset: '1' }])
})

test('every broker checks the stores that it is told to use, whichever is the controller', async () => {
  const brokers = await startCluster()
  const clientOf = (username: string) => [
    ...['-X', 'security.protocol=SASL_SSL', '-X', 'sasl.mechanism=SCRAM-SHA-512'],
    ...['-X', `sasl.username=${username}`, '-X', `sasl.password=${username}-secret`],
    ...['-X', `ssl.truststore.certificates=${made.certificate}`, '-b', brokers.join(',')],
    ...['-X', 'default.api.timeout.ms=60000'],
  ]
  const setting = 'listener.name.clients.ssl.truststore.certificates=none'
  for (const id of ['0', '1', '2']) {
    const change = ['config', 'set', '--broker', id, setting]
    const { stderr } = await tool([...change, ...clientOf('node')])
    expect(stderr).toContain('listener CLIENTS: ssl.truststore.certificates')
    const { stderr: denied } = await tool([...change, ...clientOf('ann')])
    expect(denied).toMatch(/authoriz/i)
  }
})

test('a node without credentials does not start', async () => {
  const keys = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
    'controller.listener.names': 'CONTROLLER',
    'process.roles': 'broker,controller',
    'controller.quorum.voters': '1@127.0.0.1:1,2@127.0.0.1:2',
    'node.id': '1',
    'sasl.enabled.mechanisms': 'PLAIN',
    'ottla.sasl.users': 'ann:ann-secret',
  }
  await expect(startTestBroker(keys, logger)).rejects.toThrow(
    /sasl.jaas.config needs username and password, with which this node authenticates to others by PLAIN/,
  )
})
