/** What the console says of groups: previews, odd names, and the groups of services. */

import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from 'vitest'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { type EmbeddedBroker, startBroker } from '../../../../src/embed/index.ts'
import type { ResetData } from '../../../../src/services/console/data.ts'
import { escapeDots } from '../../../../src/services/console/path-names.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { visitorOf } from './visitor.ts'

const PATIENT = { timeout: 60_000 }

let broker: EmbeddedBroker
let client: KafkaClient
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  broker = await startBroker({
    ...{ console: true, schemaRegistry: true, connect: true, http: true, pubsub: true },
    properties: { 'ottla.console.write': true },
  })
  client = await clusterClient(broker.bootstrapServers)
  web = visitorOf(`${broker.consoleUrl}`)
})
afterAll(() => {
  client.close()
  return broker.close()
})

const segmentOf = (name: string) => encodeURIComponent(escapeDots(name))

async function call(method: string, url: string, body: object) {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(url, { method, headers, body: JSON.stringify(body) })
  expect(response.ok, await response.clone().text()).toBe(true)
  return JSON.parse((await response.text()) || '{}')
}

/** Previews a reset to the oldest record, and makes it. */
async function rewind(groupId: string) {
  const path = `groups/${segmentOf(groupId)}/reset`
  return web.post(path, { offsets: await web.get(`${path}?to=earliest`) })
}

it('counts what a reset skips from the oldest record, where the group has no offset', async () => {
  await broker.createTopics([{ name: 'uneven', partitions: 3 }])
  const records = Array.from({ length: 30 }, (_, at) => ({ value: 'v', partition: at % 3 }))
  await broker.produce('uneven', records)
  await commitOffsets(client, { groupId: 'partly' }, [{ topic: 'uneven', partition: 0, offset: 2 }])
  const distances = async (to: string) =>
    (await web.get(`groups/partly/reset?to=${to}`)).map(({ distance }: ResetData) => distance)
  expect(await distances('latest')).toEqual([8, 10, 10])
  expect(await distances('earliest')).toEqual([-2, 0, 0])
  await deleteRecords(
    client,
    [0, 1].map((partition) => ({ topic: 'uneven', partition, offset: 4 })),
  )
  expect(await distances('latest')).toEqual([6, 6, 10])
})

describe.each(['.', '..', '~..', '...', 'a/../b', '%2e%2e', '100%', 'a?b#c\\d'])(
  'named %s',
  (name) => {
    it('a group opens, and is reset and deleted', async () => {
      await broker.produce('named', ['a'])
      await commitOffsets(client, { groupId: name }, [{ topic: 'named', partition: 0, offset: 1 }])
      const path = `groups/${segmentOf(name)}`
      expect(await rewind(name)).toEqual({})
      expect(await web.get(path)).toMatchObject({
        groupId: name,
        partitions: [{ committedOffset: 0 }],
      })
      expect(await web.delete(path)).toEqual({})
      expect(await web.get(path)).toBe(`404 there is no group ${name}`)
    })

    it('a subject opens, and is deleted', async () => {
      await web.post('schemas', { name, schema: '"int"', schemaType: 'AVRO' })
      const path = `schemas/${segmentOf(name)}`
      expect(await web.get(path)).toMatchObject({ subject: name })
      expect(await web.get(`${path}/1`)).toMatchObject({ schema: '"int"' })
      await web.delete(path, {})
      expect(await web.get(path)).toMatch(/^404 /)
    })
  },
)

describe('the group of a running service', () => {
  it('is neither reset nor deleted for a sink, until that is paused', async () => {
    const name = 'to/lake 100%'
    const [groupId, connector] = [`connect-${name}`, `connectors/${segmentOf(name)}`]
    const folder = mkdtempSync(join(inject('sharedFolder'), 'lake-'))
    await broker.produce('sunk', ['a', 'b', 'c'])
    await call('PUT', `${broker.connectUrl}/${connector}/config`, {
      ...{ 'connector.class': 'S3SinkConnector', topics: 'sunk', 'flush.size': '2' },
      'store.url': pathToFileURL(folder).href,
      'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
      'value.converter': 'StringConverter',
    })
    const path = `groups/${segmentOf(groupId)}`
    await expect
      .poll(() => web.get(path), PATIENT)
      .toMatchObject({ state: 'Stable', connector: name, partitions: [{ committedOffset: 2 }] })
    expect(await rewind(groupId)).toMatch(/^409 .* pause the connector to\/lake 100% first$/)
    expect(await web.delete(path)).toMatch(/^409 /)
    await web.post(`${connector}/pause`)
    // The third record is in no file.
    expect(await web.get('connectors')).toMatchObject([{ progress: { records: 2 } }])
    expect(await rewind(groupId)).toEqual({})
  })

  it('is neither reset nor deleted for a webhook, which replays after a pause', async () => {
    let received = 0
    const receiver = createServer((_, response) => response.end(`${++received}`))
    await once(receiver.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void receiver.close())
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
    await broker.createTopics(['hooked'])
    await web.post('webhooks', { name: 'hook', topic: 'hooked', url })
    await broker.produce('hooked', ['a'])
    await expect.poll(() => received, PATIENT).toBe(1)
    const [{ group }] = (await web.get('webhooks')).rows
    expect(await rewind(group)).toMatch(/^409 /)
    expect(await web.delete(`groups/${group}`)).toMatch(/^409 /)
    await web.post('webhooks/hook/pause')
    await expect.poll(() => rewind(group), PATIENT).toEqual({})
    await web.post('webhooks/hook/resume')
    await expect.poll(() => received, PATIENT).toBe(2)
  })

  it('is replayed after a reset for a subscription of Pub/Sub, also while that pulls', async () => {
    const url = `${broker.pubsubUrl}/v1/projects/default/subscriptions/mailer`
    await broker.createTopics(['pulled'])
    await call('PUT', url, { topic: 'projects/default/topics/pulled' })
    await broker.produce('pulled', ['a'])
    const [{ group }] = (await web.get('pubsub')).rows
    const take = async () => {
      const request = { maxMessages: 10, returnImmediately: true }
      const { receivedMessages = [] } = await call('POST', `${url}:pull`, request)
      const ackIds = receivedMessages.map(({ ackId }: { ackId: string }) => ackId)
      if (ackIds.length > 0) await call('POST', `${url}:acknowledge`, { ackIds })
      return ackIds.length
    }
    await expect.poll(take, PATIENT).toBe(1)
    expect(await take()).toBe(0)
    expect(await rewind(group)).toEqual({})
    await expect.poll(take).toBe(1)
  })
})
