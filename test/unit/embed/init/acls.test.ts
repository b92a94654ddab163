import { writeFileSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { command as acl } from '../../../../src/cli/tools/ottla/acl.ts'
import { ANY_ACL, createAcls, deleteAcls, listAcls } from '../../../../src/client/acls.ts'
import type { EmbeddedKafka, StartBrokerOptions } from '../../../../src/embed/contract/contract.ts'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { FILE } from '../../../../src/embed/init/fields.ts'
import { readInit } from '../../../../src/embed/init/init-host.ts'
import { fill } from '../../../../src/embed/running/init-option.ts'
import { Operation, PatternType, Permission } from '../../../../src/security/acls/acl.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { HOST } from '../../../host.ts'
import { folderWith } from './files.ts'

const properties = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:root;User:ANONYMOUS',
}
const users = ['root', 'ann', 'bob'].map((username) => ({ username, password: 'secret' }))
const QUIET = { warn() {}, note() {}, progress() {} }

async function started(options: StartBrokerOptions) {
  const broker = await startBroker({ host: HOST, properties, users, ...options })
  onTestFinished(() => broker.close())
  return broker
}

async function clientOf({ bootstrapServers }: EmbeddedKafka, username = 'root') {
  const user = { 'sasl.username': username, 'sasl.password': 'secret' }
  const login = { 'security.protocol': 'SASL_PLAINTEXT', ...user }
  const client = await clusterClient(bootstrapServers, { login })
  onTestFinished(() => client.close())
  return client
}

async function aclsIn(kafka: EmbeddedKafka): Promise<string[]> {
  const lines = (await listAcls(await clientOf(kafka), ANY_ACL)).map((it) => {
    const sign = it.permissionType === Permission.ALLOW ? '+' : '-'
    const [operation] = Object.entries(Operation).find(([, code]) => code === it.operation)!
    const name = it.resourceName + (it.patternType === PatternType.PREFIXED ? '…' : '')
    return `${sign}${it.principal}@${it.host} ${operation} ${name}`
  })
  return lines.sort()
}

function recordedWarnings(): () => string[] {
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => spy.mockRestore())
  return () => spy.mock.calls.map(([text]) => `${text}`)
}

it('takes the options of ottla acl create', () => {
  const keys = Object.keys(FILE.fields!['acls']!.items!.fields!)
  expect(keys).toEqual(Object.keys(acl.commands['create']!.options))
})

it('stores what an item stands for, and clients meet it', async () => {
  const path = folderWith({
    init: `
      topics: [orders-1, orders-2, other]
      acls:
        - { allow: [ann, 'User:bob'], operation: [read, Write], topic: orders*, group: g }
        - { deny: ann, topic: orders-2 }
        - { allow: '*', operation: DescribeConfigs, cluster: true, host: [10.0.0.1, '0::1'] }
        - { allow: bob, transactional-id: '*' }`,
  })
  const broker = await started({ init: path('init') })
  await broker.reset({ declared: true })
  expect(await aclsIn(broker)).toEqual([
    '+User:*@10.0.0.1 DESCRIBE_CONFIGS kafka-cluster',
    '+User:*@::1 DESCRIBE_CONFIGS kafka-cluster',
    ...['+User:ann@* READ g', '+User:ann@* READ orders…', '+User:ann@* WRITE orders…'],
    '+User:bob@* ALL *',
    ...['+User:bob@* READ g', '+User:bob@* READ orders…', '+User:bob@* WRITE orders…'],
    '-User:ann@* ALL orders-2',
  ])
  const { topics } = await (await clientOf(broker, 'ann')).send('Metadata', { topics: null })
  expect(topics.map(({ name }) => name)).toEqual(['orders-1'])
})

it('creates a deleted ACL again at a later start, and keeps one that the file has lost', async () => {
  const path = folderWith({ init: 'acls: [{ allow: ann, topic: [a, b] }]' })
  const options = { init: path('init'), storage: { dir: path('data') } }
  const first = await started(options)
  await deleteAcls(await clientOf(first), [{ ...ANY_ACL, resourceName: 'a' }])
  await first.close()
  writeFileSync(path('init'), 'acls: [{ allow: ann, topic: a }]')
  expect(await aclsIn(await started(options))).toEqual(['+User:ann@* ALL a', '+User:ann@* ALL b'])
})

it('follows an edit at a reset, and leaves the ACLs of others', async () => {
  const path = folderWith({ init: 'acls: [{ allow: ann, topic: [a, b] }]' })
  const broker = await started({ init: path('init') })
  const client = await clientOf(broker)
  const [one] = await listAcls(client, ANY_ACL)
  await createAcls(client, [{ ...one!, resourceName: 'own' }])
  writeFileSync(path('init'), 'acls: [{ allow: ann, topic: [b, c] }]')
  await broker.reset({ declared: true })
  expect(await aclsIn(broker)).toEqual(['b', 'c', 'own'].map((it) => `+User:ann@* ALL ${it}`))
  writeFileSync(path('init'), 'acls:')
  await broker.reset({ declared: true })
  expect(await aclsIn(broker)).toEqual(['+User:ann@* ALL own'])
})

it('stores each ACL once if three load the file into a cluster', async () => {
  const path = folderWith({ init: 'acls: [{ allow: ann, topic: a }]' })
  const cluster = await startCluster({ host: HOST, properties, users })
  onTestFinished(() => cluster.close())
  const load = async () => {
    await fill(Reflect.get(cluster, 'view'), cluster.clock, await readInit(path('init'), QUIET))
  }
  await Promise.all([load(), load(), load()])
  expect(await aclsIn(cluster)).toEqual(['+User:ann@* ALL a'])
})

it.each([
  [{}, ['line 2: the broker has no user anne; did you mean ann?']],
  [{ 'sasl.jaas.config': 'a.PlainLoginModule required user_anne="secret";' }, []],
  [{ 'sasl.enabled.mechanisms': 'OAUTHBEARER', 'ottla.sasl.oauthbearer.unsecured': true }, []],
])('warns once of a user that cannot exist with %j', async (more, expected) => {
  const path = folderWith({
    init: `users: [{ username: eve, password: e }]
acls: [{ allow: [anne, bob, eve, ANONYMOUS, '*'], topic: [a, b] }]`,
  })
  const warnings = recordedWarnings()
  const broker = await started({ init: path('init'), properties: { ...properties, ...more } })
  await broker.reset({ declared: true })
  expect(warnings()).toEqual(expected.map((text) => expect.stringContaining(text)))
})
