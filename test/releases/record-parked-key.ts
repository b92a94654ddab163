// npm run build && node test/releases/record-parked-key.ts FOLDER
//
// Records one node of this build with a webhook that has headers, a lost record and a parked key.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../compat-tests/servers/until.ts'
import { deleteRecords } from '../../src/client/records-deletion.ts'
import { clusterClient } from '../cluster-client.ts'
import { startReceiver } from '../receiver.ts'
import { built } from '../unit/cli/process.ts'
import { archive } from './archives.ts'
import { ENCRYPTED, NAME, RECORDED_MS, RETRY_DELAY_MS, startOn, TOKEN, TOPIC } from './webhooks.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const receiver = await startReceiver()
const broker = await startOn(built, folder, ENCRYPTED)
const client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
try {
  const { clock, subscriptions } = broker
  const hook = receiver.hook((request) => (request.event().key === 'good' ? 200 : 500))
  await clock.advance(RECORDED_MS - clock.now())
  await subscriptions.create({
    ...{ name: NAME, topic: TOPIC, url: hook.url, retryDelaysMs: [RETRY_DELAY_MS] },
    ...{ orderedByKey: true, cloudEvents: true, headers: { 'x-key': TOKEN } },
  })
  const keys = ['lost', ...Array(13_000).fill('bad'), 'good', 'bad', 'good']
  await broker.produce(
    TOPIC,
    keys.map((key) => ({ key, value: '' })),
  )
  await hook.received(4)
  await deleteRecords(client, [{ topic: TOPIC, partition: 0, offset: 1 }])
  await until('the loss', async () => (await subscriptions.describe(NAME)).lag === 13_001)
  // Whoever opens it must name a receiver first: this port will be that of another program.
  await subscriptions.pause(NAME)
} finally {
  client.close()
  await broker.close()
  await receiver.close()
}

archive(process.argv[2] ?? '', 'parked-key', folder)
rmSync(folder, { recursive: true })
