// npm run build && node test/releases/record-webhooks.ts FOLDER
//
// Records one node of this build with a subscription, in a new folder here.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { until } from '../../compat-tests/servers/until.ts'
import { startReceiver } from '../receiver.ts'
import { archive, fileOf } from './archives.ts'
import { NAME, RECORDED_MS, RETRY_DELAY_MS, SECRET, startOn, TOPIC } from './webhooks.ts'

const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''))
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const receiver = await startReceiver()
const broker = await startOn(fileURLToPath(new URL('../../dist/main.js', import.meta.url)), folder)
try {
  const { clock, subscriptions } = broker
  const state = () => subscriptions.describe(NAME)
  const { url } = receiver.hook((request) => (request.event().value === 'delivered' ? 200 : 500))
  await clock.advance(RECORDED_MS - clock.now())
  await subscriptions.create({ name: NAME, topic: TOPIC, url, secret: SECRET, maxAttempts: 1 })
  await broker.produce(TOPIC, [{ key: 'a', value: 'given up', headers: { type: 'paid' } }])
  await until('the dead letter', async () => (await state()).deadLetters === 1)
  await subscriptions.change(NAME, { maxAttempts: 5, retryDelaysMs: [0, RETRY_DELAY_MS] })
  await broker.produce(TOPIC, ['waiting', 'delivered'])
  await until('the second attempt', async () => {
    const { lag, lastFailure } = await state()
    return lag === 1 && lastFailure?.attempt === 2
  })
  // Whoever opens it must name a receiver first: this port will be that of another program.
  await subscriptions.pause(NAME)
} finally {
  await broker.close()
  await receiver.close()
}

archive(name, 'webhooks', folder)
rmSync(folder, { recursive: true })
