import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { subscriptionsAt } from '../../../src/embed/contract/subscriptions.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { startReceiver } from '../../receiver.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'
import { callAt } from '../../unit/gateways/gateway.ts'
import { ONE_MESSAGE, restAt } from '../../unit/gateways/pubsub/rest-calls.ts'

/** Starts a broker with a record for a webhook, a push subscription and a connector. */
async function sending(isRehearsal: boolean) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-rehearsal-'))
  const receiver = await startReceiver()
  const properties = { 'ottla.rehearsal': isRehearsal }
  const broker = await startBroker({ http: true, pubsub: true, connect: true, properties })
  onTestFinished(async () => {
    await broker.close()
    await receiver.close()
    rmSync(folder, { recursive: true, force: true })
  })
  const [webhook, push] = [receiver.hook(), receiver.hook()]
  const pubsub = restAt(broker.pubsubUrl)
  const subscription = {
    topic: 'projects/default/topics/orders',
    pushConfig: { pushEndpoint: push.url },
  }
  const config = {
    'connector.class': 'io.confluent.connect.s3.S3SinkConnector',
    topics: 'orders',
    'key.converter': 'StringConverter',
    'value.converter': 'StringConverter',
    'store.url': `file://${folder}`,
    'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
    'flush.size': '1',
  }
  const answers = [
    await pubsub('PUT topics/orders'),
    await pubsub('PUT subscriptions/pushed', subscription),
    await callAt(`${broker.connectUrl}`, 'PUT', '/connectors/lake/config', { body: config }),
  ]
  await subscriptionsAt(`${broker.httpUrl}`).create({
    name: 'hook',
    topic: 'orders',
    url: webhook.url,
  })
  answers.push(await pubsub('POST topics/orders:publish', ONE_MESSAGE))
  expect(answers.filter(({ status }) => status >= 300)).toEqual([])
  const sent = () => [webhook.requests.length, push.requests.length, readdirSync(folder).length]
  return { broker, sent }
}

it('a rehearsal sends nothing to the outside, and runs no mirrors', async () => {
  const rehearsal = await sending(true)
  const ordinary = await sending(false)
  await expect.poll(() => ordinary.sent().includes(0)).toBe(false)
  expect(rehearsal.sent()).toEqual([0, 0, 0])
  const { stderr } = await tool(['mirror', 'list', '-b', rehearsal.broker.bootstrapServers])
  expect(stderr).toContain('a rehearsal runs no mirrors')
})
