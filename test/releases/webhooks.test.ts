import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Webhook } from 'standardwebhooks'
import { expect, it, onTestFinished } from 'vitest'
import { deleteRecords } from '../../src/client/records-deletion.ts'
import { clusterClient } from '../cluster-client.ts'
import { startReceiver } from '../receiver.ts'
import { textsIn } from '../secrets.ts'
import { built } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import {
  ENCRYPTED,
  NAME,
  RECORDED_MS,
  RETRY_DELAY_MS,
  SECRET,
  startOn,
  TOKEN,
  TOPIC,
} from './webhooks.ts'

it('format 3 opens with its subscription, its dead letter and its waiting retry', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract('format-3', 'webhooks', folder)
  const receiver = await startReceiver()
  onTestFinished(() => receiver.close())
  const broker = await startOn(built, folder)
  onTestFinished(() => broker.close())
  const { clock, subscriptions } = broker
  const state = () => expect.poll(() => subscriptions.describe(NAME))
  await state().toMatchObject({
    ...{ topic: TOPIC, state: 'paused', maxAttempts: 5, lag: 1, deadLetters: 1 },
    lastFailure: { offset: 1, attempt: 2, reason: 'the receiver answered with status 500' },
  })

  const hook = receiver.hook()
  await subscriptions.change(NAME, { url: hook.url, concurrency: 1 })
  await subscriptions.resume(NAME)
  await broker.produce(TOPIC, ['new'])
  await hook.received(1)
  await state().toMatchObject({ lag: 1 })
  expect(hook.values()).toEqual(['new'])

  await clock.advance(RECORDED_MS + 2 * RETRY_DELAY_MS - clock.now())
  await hook.received(2)
  await subscriptions.redrive(NAME)
  await state().toMatchObject({ lag: 0, deadLetters: 0 })
  const sent = hook.requests.map(({ body, headers }) => [
    new Webhook(SECRET).verify(body, headers as Record<string, string>),
    headers['ottla-attempt'],
  ])
  expect(sent).toMatchObject([
    [{ offset: 3, value: 'new' }, '1'],
    [{ offset: 1, value: 'waiting' }, '3'],
    [{ offset: 0, key: 'a', value: 'given up', headers: { type: 'paid' } }, '2'],
  ])
})

it('format 8 opens with a parked key, lost records and encrypted headers', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract('format-8', 'parked-key', folder)
  const receiver = await startReceiver()
  onTestFinished(() => receiver.close())
  const broker = await startOn(built, folder, ENCRYPTED)
  onTestFinished(() => broker.close())
  const client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  const { subscriptions } = broker
  const state = () => expect.poll(() => subscriptions.describe(NAME))
  await state().toMatchObject({
    lag: 13_001,
    lostRecords: 1,
    cloudEvents: true,
    headerNames: ['x-key'],
  })

  const hook = receiver.hook()
  await subscriptions.change(NAME, { url: hook.url, headers: { 'x-key': TOKEN } })
  await deleteRecords(client, [{ topic: TOPIC, partition: 0, offset: 12_999 }])
  await subscriptions.resume(NAME)
  await state().toMatchObject({ lag: 0, lostRecords: 12_999 })
  expect(hook.requests.map((request) => request.event().offset)).toEqual([12_999, 13_000, 13_002])
  expect(textsIn(folder, [NAME, TOKEN])).toEqual([NAME])
})
