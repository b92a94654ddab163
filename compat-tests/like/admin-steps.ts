// Steps that manage topics, configs, quotas and users.
import { groupKeyRows, topicKeyRows } from '../../src/config/keys.ts'
import { partitionOf, type Step, topicOf } from './record-steps.ts'
import type { Session } from './session.ts'

const [TOPIC, BROKER, METRICS, GROUP] = [2, 4, 16, 32]
const timeoutMs = 10_000
const VALUES = ['', ' ', 'nonsense', '-3', '-2', '-1', '0', '1', '13', '0.5', '1000', '50000']
const TYPED_VALUES: Readonly<Record<string, readonly string[]>> = {
  boolean: ['true', 'false', 'TRUE'],
  int: ['2000000', '2147483647', '2147483648'],
  long: ['2000000', '9223372036854775807', '9223372036854775808'],
  list: ['compact', 'compact,delete', 'delete,delete', '*', '0:1', '0:1,*'],
  string: ['gzip', 'GZIP', 'none', 'uncompressed', 'LogAppendTime', '3.0', '0.10.0', 'earliest'],
}
const BROKER_KEYS = [
  ...['log.retention.ms', 'log.segment.bytes', 'log.cleanup.policy', 'min.insync.replicas'],
  ...['log.retention.hours', 'num.partitions', 'num.io.threads', 'message.max.bytes'],
  ...['log.message.format.version', 'compression.type', 'zookeeper.connect', 'nonsense'],
]

function configOf(session: Session, type: number) {
  const { random, release } = session
  const rows = type === GROUP ? groupKeyRows : topicKeyRows
  const names = type === BROKER ? BROKER_KEYS : [...rows.keys(), 'nonsense']
  const name = random.pick(names)
  const typed = TYPED_VALUES[(rows.get(name)?.type ?? release.broker.get(name)?.[0]) || ''] ?? []
  const value = random.pick(random.oneIn(2) ? VALUES : [...typed, '1'])
  return { name, value: random.oneIn(40) ? null : value }
}

/** Creates the topic of the session, with configs that change what a producer may send. */
export const createOwnTopic: Step = async (session) => {
  const choices: Record<string, string>[] = [
    { 'cleanup.policy': 'compact' },
    { 'max.message.bytes': '2000' },
    { 'message.timestamp.type': 'LogAppendTime' },
    { 'message.timestamp.before.max.ms': '60000' },
    { 'compression.type': 'zstd' },
    { 'min.insync.replicas': '2' },
    ...['message.timestamp.difference.max.ms=60000', 'message.downconversion.enable=false']
      .map((config) => config.split('='))
      .filter(([name = '']) => session.release.topic.has(name))
      .map((config) => Object.fromEntries([config])),
  ]
  const chosen = session.name.startsWith('records') ? session.random.pick([{}, ...choices]) : {}
  const configs = Object.entries(chosen).map(([name, value]) => ({ name, value }))
  const topic = { name: session.name, numPartitions: 2, replicationFactor: 1, assignments: [] }
  const request = { topics: [{ ...topic, configs }], timeoutMs }
  const [created] = (await session.ask('CreateTopics', request, { version: 7 }))?.topics ?? []
  if (created === undefined) throw new Error(`the topic ${session.name} was refused`)
  session.topicId = created.topicId
  await session.settle()
}

export const createTopic: Step = async (session) => {
  const { name: own, random } = session
  const odd = [own, '', '.', '..', 'a b', 'ä', own.padEnd(250, 'a'), `${own}.a`, `${own}_a`]
  const placed = [[1], [1, 1], [7], []].map((brokerIds) => [{ partitionIndex: 0, brokerIds }])
  const assignments = session.mostly([], ...placed, [{ partitionIndex: 1, brokerIds: [1] }])
  const byDefault = assignments.length > 0 ? -1 : 1
  const configs = random.oneIn(2) ? [configOf(session, TOPIC)] : []
  const topic = {
    name: random.oneIn(4) ? random.pick(odd) : `${own}-${random.below(1_000)}`,
    numPartitions: session.mostly(byDefault, -2, -1, 0, 2),
    replicationFactor: session.mostly(byDefault, -2, -1, 0, 2),
    assignments,
    configs,
  }
  const request = {
    topics: random.oneIn(20) ? [topic, topic] : [topic],
    timeoutMs,
    validateOnly: random.oneIn(2),
  }
  await session.ask('CreateTopics', request, { note: configs[0]?.name ?? '' })
  await session.settle()
}

export const createPartitions: Step = async (session) => {
  const topic = {
    name: topicOf(session).name,
    count: session.random.pick([-1, 0, 2, 3, 3, 4]),
    assignments: session.mostly(
      null,
      [],
      ...[[1], [7], [1, 1]].map((brokerIds) => [{ brokerIds }]),
    ),
  }
  const topics = session.random.oneIn(15) ? [topic, topic] : [topic]
  await session.ask('CreatePartitions', {
    topics,
    timeoutMs,
    validateOnly: session.random.oneIn(2),
  })
  await session.settle()
}

export const deleteTopic: Step = async (session) => {
  const { name, topicId } = topicOf(session)
  const topics = session.random.pick([[{ name }], [{ name: null, topicId }], [{ name, topicId }]])
  const topicNames = session.mostly([name], [name, name], [''])
  await session.ask('DeleteTopics', { topics, topicNames, timeoutMs })
  await session.settle()
}

export const metadata: Step = (session) => {
  const { name, topicId } = topicOf(session)
  const version = session.version('Metadata', 4)
  const byId = version >= 10 && session.random.oneIn(5)
  const topic = byId ? { name: null, topicId } : { name: session.mostly(name, '', 'a b') }
  const request = { topics: [topic], allowAutoTopicCreation: false }
  return session.ask('Metadata', request, { version, note: byId ? 'by id' : '' })
}

export const describePartitions: Step = (session) => {
  const { name } = topicOf(session)
  return session.ask('DescribeTopicPartitions', {
    topics: [{ name }],
    responsePartitionLimit: session.mostly(100, 1),
    cursor: session.mostly(
      null,
      { topicName: name, partitionIndex: 1 },
      { topicName: 'a', partitionIndex: 0 },
    ),
  })
}

function resourceOf(session: Session) {
  const resourceType = session.random.pick([
    TOPIC,
    TOPIC,
    TOPIC,
    BROKER,
    GROUP,
    session.mostly(TOPIC, METRICS, 0),
  ])
  const name = resourceType === BROKER ? session.random.pick(['', '1']) : topicOf(session).name
  return { resourceType, resourceName: session.random.oneIn(20) ? '' : name }
}

/** Only validates, so that one difference does not end the sequence. */
export const alterConfigs: Step = (session) => {
  const resource = resourceOf(session)
  const config = configOf(session, resource.resourceType)
  const configOperation = session.mostly(0, 1, 2, 3)
  const configs = [{ ...config, configOperation }]
  const request = { resources: [{ ...resource, configs }], validateOnly: true }
  const note = `type ${resource.resourceType}, ${config.name}`
  return session.random.oneIn(4)
    ? session.ask('AlterConfigs', request, { note })
    : session.ask('IncrementalAlterConfigs', request, { note })
}

/** Tries any key of brokers that is a number or a switch. */
export const alterBroker: Step = (session) => {
  const { random, release } = session
  const keys = [...release.broker].filter(([, [type]]) => /int|long|double|boolean/.test(type))
  const [name, [type]] = random.pick(keys.filter(([, [, , rules]]) => rules?.dynamic))
  const value = random.pick([...VALUES, ...(TYPED_VALUES[type] ?? [])])
  const resource = { resourceType: BROKER, resourceName: random.pick(['', '1']) }
  const resources = [{ ...resource, configs: [{ name, value, configOperation: 0 }] }]
  return session.ask('IncrementalAlterConfigs', { resources, validateOnly: true }, { note: name })
}

export const describeConfigs: Step = (session) => {
  const resource = resourceOf(session)
  const configurationKeys = resource.resourceType === BROKER ? BROKER_KEYS : null
  const request = { resources: [{ ...resource, configurationKeys }] }
  return session.ask('DescribeConfigs', request, { note: `type ${resource.resourceType}` })
}

export const electLeaders: Step = (session) => {
  const topicPartitions = [{ topic: topicOf(session).name, partitions: [partitionOf(session)] }]
  const electionType = session.random.below(2)
  return session.ask('ElectLeaders', { electionType, topicPartitions, timeoutMs })
}

export const reassign: Step = (session) => {
  const replicas = session.random.pick([null, [], [1], [1, 1], [7], [-1]])
  const partitions = [{ partitionIndex: partitionOf(session), replicas }]
  const topics = [{ name: topicOf(session).name, partitions }]
  return session.ask('AlterPartitionReassignments', { timeoutMs, topics })
}

export const alterQuotas: Step = (session) => {
  const { random } = session
  const entityOf = () => ({
    entityType: session.mostly(random.pick(['user', 'client-id']), 'ip', 'nonsense', ''),
    entityName: session.mostly<string | null>('127.0.0.9', null, ''),
  })
  const keys = ['request_percentage', 'controller_mutation_rate', 'connection_creation_rate', 'a']
  const op = {
    key: random.oneIn(2) ? 'producer_byte_rate' : random.pick(keys),
    value: session.mostly(1_000, -1, 0, 0.5, 1e30),
    remove: random.oneIn(8),
  }
  const entity = Array.from({ length: session.mostly(1, 0, 2) }, entityOf)
  const entries = [{ entity, ops: session.mostly([op], [op, op], []) }]
  return session.ask('AlterClientQuotas', { entries, validateOnly: true })
}

export const alterUsers: Step = async (session) => {
  const user = { name: session.mostly(session.name, ''), mechanism: session.mostly(1, 0, 2, 9) }
  const secret = { salt: Buffer.from('salt'), saltedPassword: Buffer.alloc(32, 1) }
  const upsertion = { ...user, ...secret, iterations: session.mostly(4_096, 0, 4_095, 20_000) }
  const request = session.random.pick([
    { deletions: [], upsertions: [upsertion] },
    { deletions: [user], upsertions: [] },
    { deletions: [user], upsertions: [upsertion] },
  ])
  await session.ask('AlterUserScramCredentials', request)
  await session.settle()
  await session.ask('DescribeUserScramCredentials', { users: [{ name: session.name }] })
}

export const updateFeatures: Step = (session) => {
  const names = ['metadata.version', 'group.version', 'transaction.version', 'share.version', 'a']
  const update = {
    feature: session.random.pick(names),
    maxVersionLevel: session.random.pick([-1, 0, 1, 2, 3, 14, 21, 25, 26, 99]),
    upgradeType: session.mostly(1, 0, 2),
  }
  const request = { timeoutMs, featureUpdates: [update], validateOnly: true }
  const version = session.version('UpdateFeatures', 1)
  return session.ask('UpdateFeatures', request, { version, note: update.feature })
}
