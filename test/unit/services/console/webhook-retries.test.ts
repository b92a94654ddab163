import { afterAll, beforeAll, expect, it } from 'vitest'
import { awaitsRetry, nextRetryMs } from '../../../../src/broker/share/runs.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { type Receiver, startReceiver } from '../../../receiver.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { visitorOf } from './visitor.ts'

const HOUR_MS = 3_600_000
const PATIENT = { timeout: 20_000 }

let broker: EmbeddedBroker
let receiver: Receiver
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  const properties = { 'ottla.console.write': true }
  broker = await startBroker({ console: true, http: true, topics: ['orders'], properties })
  receiver = await startReceiver()
  web = visitorOf(`${broker.consoleUrl}`)
})

afterAll(async () => {
  await broker.close()
  await receiver.close()
})

const ottla = (line: string) =>
  tool([...line.split(' '), '-b', broker.bootstrapServers, '--gateway', `${broker.httpUrl}`])

it('a webhook whose receiver fails has a next attempt, which a user can bring forward', async () => {
  const hook = receiver.hook(() => 500)
  await web.post('webhooks', {
    name: 'crm',
    topic: 'orders',
    url: hook.url,
    retryDelaysMs: [HOUR_MS, HOUR_MS],
  })
  await web.post('topics/orders/records', { value: 'a' })
  const row = () => web.get('webhooks/crm')
  const waiting = (attempt: number) => ({
    lastFailure: { attempt },
    nextAttemptAt: expect.any(Number),
    notices: [{ kind: 'failed', remedy: ['ottla subscription retry crm'] }],
  })
  await expect.poll(row, PATIENT).toMatchObject(waiting(1))
  const { nextAttemptAt, lastFailure } = await row()
  expect((nextAttemptAt - lastFailure.time) / HOUR_MS).toBeCloseTo(0.95, 0.9)
  expect((await ottla('subscription list')).stdout).toMatch(/crm +orders +failing/)
  expect((await ottla('subscription describe crm')).stdout).toMatch(/next attempt +20/)

  await web.post('webhooks/crm/retry')
  await expect.poll(row, PATIENT).toMatchObject(waiting(2))
  await web.post('webhooks/crm/pause')
  expect(await web.post('webhooks/crm/retry')).toMatch(/^409 .*resume it first/)
  await web.post('webhooks/crm/resume')

  hook.answer = () => 204
  await web.post('topics/orders/records', { value: 'b' })
  const listed = async () => (await ottla('subscription list')).stdout
  await expect.poll(listed, PATIENT).toMatch(/crm +orders +retrying/)
  expect((await ottla('subscription retry crm')).code).toBe(0)
  await expect.poll(row, PATIENT).toMatchObject({ lag: 0, nextAttemptAt: null, notices: [] })
  expect(hook.values()).toEqual(['a', 'a', 'b', 'a'])
})

it('the delay of a first delivery is no pause of a retry', () => {
  const runs = [
    [0, 5],
    [1, 0],
    [2, 9],
    [1, 7],
  ].map(([deliveryCount = 0, notBeforeMs]) => ({ deliveryCount, notBeforeMs }))
  expect([runs.map(awaitsRetry), nextRetryMs(runs)]).toEqual([[false, false, true, true], 7])
})
