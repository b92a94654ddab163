import { mkdtempSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, it, onTestFinished } from 'vitest'
import { createAcls, deleteAcls } from '../../../src/client/acls.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../../src/security/acls/acl.ts'
import { clusterClient } from '../../cluster-client.ts'

const mayRead = (resourceType: ResourceType, resourceName: string) => ({
  ...{ resourceType, resourceName, patternType: PatternType.LITERAL, principal: 'User:ann' },
  ...{ host: '*', operation: Operation.READ, permissionType: Permission.ALLOW },
})
const sinkTo = (folder: string) => ({
  ...{ 'connector.class': 'S3SinkConnector', topics: 'orders', 'store.url': `file:${folder}` },
  ...{ 'format.class': 'io.confluent.connect.s3.format.json.JsonFormat', 'flush.size': '1' },
  'value.converter': 'StringConverter',
})
const filesIn = (folder: string) =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.json'),
  )

it('keeps a sink to the folders of the operator and the ACLs of its creator', async () => {
  const lake = mkdtempSync(join(inject('sharedFolder'), 'lake-'))
  const broker = await startBroker({
    connect: true,
    users: ['admin', 'ann'].map((username) => ({ username, password: 'secret' })),
    topics: ['orders'],
    properties: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
      'ottla.connect.allowed.folders': lake,
    },
  })
  const login = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.username': 'admin',
    'sasl.password': 'secret',
  }
  const admin = await clusterClient(broker.bootstrapServers, { login })
  onTestFinished(() => broker.close().finally(() => admin.close()))
  const headers = {
    authorization: `Basic ${btoa('ann:secret')}`,
    'content-type': 'application/json',
  }
  const call = async (method: string, path: string, body?: object) =>
    (
      await fetch(`${broker.connectUrl}/connectors/lake/${path}`, {
        method,
        headers,
        body: JSON.stringify(body),
      })
    ).text()
  const put = (folder: string) => call('PUT', 'config', sinkTo(folder))
  const files = () => filesIn(lake)

  expect(await put(lake)).toMatch(/403.*may not read the topic orders/)
  const ofTopic = mayRead(ResourceType.TOPIC, 'orders')
  await createAcls(admin, [ofTopic, mayRead(ResourceType.GROUP, 'connect-lake')])
  expect(await put(`${lake}/..`)).toMatch(/400.*ottla.connect.allowed.folders/)
  await put(lake)
  await broker.produce('orders', ['one'])
  await expect.poll(files).toHaveLength(1)
  await deleteAcls(admin, [ofTopic])
  await broker.produce('orders', ['two'])
  await expect.poll(() => call('GET', 'status')).toMatch(/FAILED.*User:ann may not read the topic/)
  expect(files()).toHaveLength(1)
})

it('ends its connectors at a reset, and runs those of a snapshot', async () => {
  const lake = mkdtempSync(join(inject('sharedFolder'), 'lake-'))
  const broker = await startBroker({ connect: true, topics: ['orders'] })
  onTestFinished(() => broker.close())
  const url = `${broker.connectUrl}/connectors`
  const text = async (path: string) => (await fetch(`${url}${path}`)).text()
  const headers = { 'content-type': 'application/json' }
  await fetch(`${url}/lake/config`, { method: 'PUT', headers, body: JSON.stringify(sinkTo(lake)) })
  await broker.produce('orders', ['one'])
  await expect.poll(() => text('/lake/offsets')).toContain('"kafka_offset":1')
  const snapshot = broker.snapshot()
  await broker.reset()
  expect(await text('')).toBe('[]')
  await broker.restore(snapshot)
  await broker.produce('orders', ['two'])
  await expect.poll(() => text('/lake/offsets')).toContain('"kafka_offset":2')
  await expect.poll(() => filesIn(lake)).toHaveLength(2)
})
