import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ConfigResourceTypes, Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { aclLines } from '../../../../src/embed/check/check.ts'
import type { EmbeddedKafka, NeededAcl } from '../../../../src/embed/contract/contract.ts'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { checked } from './scene.ts'

const users = ['root', 'shop'].map((username) => ({ username, password: 'secret' }))
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:root',
}

function asShop({ brokers }: EmbeddedKafka): Kafka {
  const sasl = { mechanism: 'plain', username: 'shop', password: 'secret' } as const
  return new Kafka({ brokers, sasl, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 5 } })
}

/** Produces, consumes in a group, commits in a transaction, and administers. */
async function suite(broker: EmbeddedKafka): Promise<void> {
  const kafka = asShop(broker)
  const groupId = `it's billing-${crypto.randomUUID()}`
  const [admin, producer] = [kafka.admin(), kafka.producer({ idempotent: true })]
  const copier = kafka.producer({ idempotent: true, transactionalId: 'copier' })
  const retry = { restartOnFailure: async () => false }
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 10, retry })
  const clients = [consumer, copier, producer, admin]
  try {
    for (const client of clients) await client.connect()
    await admin.createTopics({ topics: [{ topic: 'orders' }] })
    await producer.send({ topic: 'orders', messages: [{ value: 'x' }] })
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    await new Promise((resolve, reject) => {
      consumer.on('consumer.crash', ({ payload }) => reject(payload.error))
      consumer.run({ eachMessage: async (message) => resolve(message) }).catch(reject)
    })
    await consumer.stop()
    const transaction = await copier.transaction()
    await transaction.send({ topic: 'copies', messages: [{ value: 'x' }] })
    await transaction.commit()
    const resources = [{ type: ConfigResourceTypes.TOPIC, name: 'copies' }]
    await admin.describeConfigs({ includeSynonyms: false, resources })
    expect(await admin.listTopics()).toContain('archive')
    expect((await admin.listGroups()).groups).toMatchObject([{ groupId }])
    await admin.listPartitionReassignments({})
    await admin.deleteTopics({ topics: ['orders'] })
  } finally {
    for (const client of clients) await client.disconnect()
  }
}

/** Runs the printed script in a shell, and each of its commands with Ottla's kafka-acls. */
async function runScript(broker: EmbeddedKafka, acls: readonly NeededAcl[], action: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-acls-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const jaas =
    'org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="secret";'
  const login = join(folder, 'login')
  writeFileSync(
    login,
    `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}`,
  )
  writeFileSync(join(folder, 'kafka-acls'), `printf '%s\\t' "$@"; echo`, { mode: 0o755 })
  const env = { PATH: folder, KAFKA_BROKERS: broker.brokers.join() }
  const commands = execFileSync('/bin/sh', ['-c', aclLines(acls).join('\n')], { env }).toString()
  for (const command of commands.split('\t\n').slice(0, -1)) {
    const words = command.replace('--add', action).split('\t')
    expect(await tool(['kafka-acls', ...words, '--command-config', login])).toMatchObject({
      code: 0,
    })
  }
}

const textOf = ({
  principal,
  operation,
  resourceType,
  resourceName,
  patternType,
  isOnlyListed,
}: NeededAcl) =>
  `${principal} ${operation} ${resourceType} ${resourceName}${patternType === 'PREFIXED' ? '…' : ''}${isOnlyListed ? ' (listed)' : ''}`

it('a suite passes with exactly the least ACLs, and fails without any one of them', async () => {
  const options = { host: HOST, users, topics: ['archive', 'copies'] }
  const cluster = await startCluster({ check: true, ...options })
  onTestFinished(() => cluster.close())
  await suite(cluster)
  const acls = cluster.neededAcls()
  expect(acls.map(textOf)).toEqual([
    'User:shop DESCRIBE CLUSTER kafka-cluster',
    "User:shop READ GROUP it's billing-…",
    'User:shop DESCRIBE TOPIC archive (listed)',
    'User:shop DESCRIBE_CONFIGS TOPIC copies',
    'User:shop WRITE TOPIC copies',
    'User:shop CREATE TOPIC orders',
    'User:shop DELETE TOPIC orders',
    'User:shop READ TOPIC orders',
    'User:shop WRITE TOPIC orders',
    'User:shop WRITE TRANSACTIONAL_ID copier',
  ])
  const guarded = await startBroker({ properties: AUTHORIZER, ...options })
  onTestFinished(() => guarded.close())
  await runScript(guarded, acls, '--add')
  for (const acl of acls) {
    await runScript(guarded, [acl], '--force\t--remove')
    await expect(suite(guarded), textOf(acl)).rejects.toThrow(
      /authoriz|find group coordinator|creation errors|include .archive/i,
    )
    await guarded.reset({ declared: true })
    await runScript(guarded, [acl], '--add')
  }
  await suite(guarded)
})

it('leaves out what an authorizer refuses, and asks for idempotence only without a topic', async () => {
  const broker = await checked({ users, properties: AUTHORIZER })
  const granted = { principal: 'User:shop', patternType: 'LITERAL', isOnlyListed: false } as const
  const acl = {
    resourceType: 'CLUSTER',
    resourceName: 'kafka-cluster',
    operation: 'IDEMPOTENT_WRITE',
    ...granted,
  }
  await runScript(broker, [acl], '--add')
  const producer = await connected(asShop(broker).producer({ idempotent: true }))
  await expect(producer.send({ topic: 'orders', messages: [{ value: 'x' }] })).rejects.toThrow(
    'Not authorized',
  )
  expect(broker.neededAcls().filter(({ principal }) => principal === 'User:shop')).toEqual([acl])
})

it.each(['*', ' a', 'a\nrm b'])('prints no command for the group %j', (resourceName) => {
  const acl = { principal: 'User:a', resourceType: 'GROUP', operation: 'READ', isOnlyListed: false }
  const script = aclLines([{ resourceName, patternType: 'LITERAL', ...acl }]).join('\n')
  expect(script.split('\n').map((line) => line[0])).toEqual(['#', '#'])
})
