import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { filesBelow } from '../../live-folder.ts'
import { callAt, startGuardedGateway } from '../../unit/gateways/gateway.ts'
import { newUser } from '../../unit/gateways/users.ts'

const sinkTo = (folder: string) => ({
  ...{ 'connector.class': 'S3SinkConnector', topics: 'orders', 'store.url': `file:${folder}` },
  ...{ 'format.class': 'io.confluent.connect.s3.format.json.JsonFormat', 'flush.size': '1' },
  'value.converter': 'StringConverter',
})
const filesIn = (folder: string) => filesBelow(folder).filter((name) => name.endsWith('.json'))

async function guardedLake() {
  const lake = mkdtempSync(join(inject('sharedFolder'), 'lake-'))
  const gateway = await startGuardedGateway({
    connect: true,
    topics: ['orders', 'others'],
    properties: { 'ottla.connect.allowed.folders': lake },
  })
  onTestFinished(() => gateway.close())
  const call = async (user: string, method: string, path: string, body?: object) =>
    (
      await callAt(`${gateway.broker.connectUrl}`, method, `/connectors/lake/${path}`, {
        user,
        body,
      })
    ).text
  const status = () => call('admin', 'GET', 'status')
  return { lake, gateway, broker: gateway.broker, call, status, files: () => filesIn(lake) }
}

it('keeps a sink to the folders of the operator and the rights of its owner', async () => {
  const { lake, gateway, broker, call, status, files } = await guardedLake()
  const owner = await newUser(gateway)
  const put = (user: string, folder: string) => call(user, 'PUT', 'config', sinkTo(folder))
  expect(await put('ann', lake)).toMatch(/403.*ALTER_CONFIGS on the cluster/)
  await gateway.allow('ann', 'ALTER_CONFIGS', 'CLUSTER')
  expect(await put('ann', lake)).toMatch(/403.*may not read the topic orders/)
  expect(await put(owner.name, `${lake}/..`)).toMatch(/400.*ottla.connect.allowed.folders/)
  await put(owner.name, lake)
  await broker.produce('orders', ['one'])
  await expect.poll(files).toHaveLength(1)
  await expect.poll(() => call('admin', 'GET', 'offsets')).toContain('"kafka_offset":1')

  await owner.revoke('TOPIC')
  await broker.produce('orders', ['two'])
  await expect.poll(status).toMatch(/FAILED.*User:user-\d+ may not read the topic/)
  expect(files()).toHaveLength(1)
  await owner.grant('TOPIC')
  await expect.poll(files).toHaveLength(2)

  await owner.delete()
  await broker.produce('orders', ['three'])
  await expect.poll(status).toMatch(/FAILED.*User:user-\d+ is deleted/)
  expect(files()).toHaveLength(2)
  await call('admin', 'POST', 'adopt')
  await expect.poll(files).toHaveLength(3)
})

it('lends an editor none of the rights of the owner', async () => {
  const { lake, gateway, broker, call, files } = await guardedLake()
  await gateway.allow('ann', 'ALTER_CONFIGS', 'CLUSTER')
  await gateway.allow('ann', 'READ', 'TOPIC', 'orders')
  await gateway.allow('ann', 'READ', 'GROUP', 'connect-lake')
  for (const topic of ['others', 'orders']) await broker.produce(topic, ['one'])
  await call('admin', 'PUT', 'config', sinkTo(lake))
  await call('ann', 'PATCH', 'config', { topics: null, 'topics.regex': 'o.*' })
  await broker.produce('orders', ['two'])
  await expect.poll(() => call('admin', 'GET', 'offsets')).toContain('"kafka_offset":2')
  expect(files().join()).not.toContain('others')
  await call('admin', 'POST', 'adopt')
  await expect.poll(() => files().join()).toContain('others')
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
