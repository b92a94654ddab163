// `ottla console` and `ottla connect` on Apache Kafka.
import { deepEqual, equal, ok } from 'node:assert/strict'
import { Kafka, logLevel } from 'kafkajs'
import type { Page } from 'playwright-core'
import { startWorker } from '../connect-api/worker.ts'
import { type Area, check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import { testSettings } from '../servers/server.ts'
import { timeoutMs, until } from '../servers/until.ts'
import { createAndProduce, produce, requireSinkGuarded, resetToEnd, startSink } from './everyday.ts'
import { fieldOf, launch, openEveryPage, press, rowOf, visiting } from './visit.ts'

const withLogin = `127.0.0.1:${await freePort()}`
const server = await startRealKafka((listeners) => ({
  ...testSettings,
  // A sink must not need a cluster without this delay.
  'group.initial.rebalance.delay.ms': '3000',
  listeners: `${listeners.listeners},SASL_PLAINTEXT://${withLogin}`,
  'advertised.listeners': `${listeners['advertised.listeners']},SASL_PLAINTEXT://${withLogin}`,
  'listener.security.protocol.map':
    'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config':
    'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret";',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}))
const { address } = server

async function startConsole(...words: string[]) {
  const web = new Command(process.execPath, [ottlaMain, 'console', '--port=0', ...words])
  const url = await until('the console listens', () => /http:\S+/.exec(web.printed)?.[0])
  return { url, end: () => web.end() }
}

const web = await startConsole('-b', address, '--write')
const { url } = web
const admin = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).admin()
const browser = await launch('the console on Apache Kafka')

function scene(area: Area, test: string, act: (page: Page) => Promise<void>): Promise<void> {
  const patiently = (page: Page) => {
    page.setDefaultTimeout(timeoutMs)
    return act(page)
  }
  return check(area, test, () => visiting(browser, url, patiently))
}

await scene('admin', 'a topic is created and filled, and every page opens', async (page) => {
  await createAndProduce(page, url, 'orders')
  await page.getByRole('link', { name: 'analysis' }).click()
  await page.getByText('Measured on the only record.').waitFor()
  await openEveryPage(page, url, async (place) => {
    deepEqual([place, await page.getByRole('alert').allInnerTexts()], [place, []])
  })
  await page.goto(`${url}/#/overview`)
  await page.getByText('Nothing needs attention.').waitFor()
  equal(await page.getByText('are hidden').count(), 0)
})

await scene('admin', 'a setting is changed', async (page) => {
  await page.goto(`${url}/#/topics/orders/settings`)
  await press(page, 'Change retention.ms')
  await fieldOf(page, 'Value').fill('86400000')
  await press(page, 'Review')
  await press(page, 'Change')
  await rowOf(page, '86400000 (1 d)').getByText('set here').waitFor()
})

await scene('offsets', 'a group named .. is reset and deleted', async (page) => {
  const partitions = [{ partition: 0, offset: '0' }]
  await admin.setOffsets({ groupId: '..', topic: 'orders', partitions })
  await resetToEnd(page, url, '..', 1)
  const [stored] = await admin.fetchOffsets({ groupId: '..', topics: ['orders'] })
  deepEqual(stored?.partitions.map(({ offset }) => offset).sort(), ['0', '0', '1'])
  await press(page, 'Delete')
  await press(page, 'Delete')
  await page.getByText('There are no groups yet.').waitFor()
})

await scene(
  'groups',
  'Kafka guards the group of a running sink, and not that of a stopped one',
  async (page) => {
    const worker = await startWorker(address)
    const sink = await startSink(address, worker.url)
    try {
      await requireSinkGuarded(page, url, address, admin)
      const ask = async (method: string, action: string) =>
        ok((await fetch(`${worker.url}/connectors/lake/${action}`, { method })).ok, action)
      await ask('PUT', 'stop')
      await page.getByText('Nobody is connected.').waitFor()
      await ask('DELETE', 'offsets')
      await page.getByText('there is no group connect-lake').waitFor()
      await ask('DELETE', 'offsets')
    } finally {
      await worker.stop()
      sink.remove()
    }
  },
)

await scene('security', 'a client without rights reads that the lists are hidden', async (page) => {
  const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.username=ann', 'sasl.password=secret']
  const ofAnn = await startConsole('-b', withLogin, ...login.flatMap((each) => ['-X', each]))
  try {
    for (const [place, sentence] of Object.entries({
      topics: 'Topics',
      groups: 'Groups and topics',
    })) {
      await page.goto(`${ofAnn.url}/#/${place}`)
      await page
        .getByText(`${sentence} on which you lack DESCRIBE are hidden.`, { exact: true })
        .waitFor()
      await page.getByText('There is nothing here that you may see.').waitFor()
    }
    await page.goto(`${ofAnn.url}/#/connectors`)
    await page
      .getByRole('alert')
      .getByText(/authoriz|may not/i)
      .waitFor()
  } finally {
    await ofAnn.end()
  }
})

await scene('restart', 'an open list goes on after Kafka was killed', async (page) => {
  await page.goto(`${url}/#/topics/orders`)
  await rowOf(page, 'first').waitFor()
  await server.kill()
  await page.getByRole('banner').getByText('not available').waitFor()
  await server.start()
  await page.getByRole('banner').getByText('1 broker', { exact: true }).waitFor()
  await produce(page, 'second')
  equal(await rowOf(page, 'first').count(), 1)
})

await browser.close()
await admin.disconnect()
await web.end()
await server.dispose()
