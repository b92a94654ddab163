import { equal } from 'node:assert/strict'
import { Kafka, logLevel } from 'kafkajs'
import type { Page } from 'playwright-core'
import { check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { startServer } from '../servers/start-server.ts'
import { until } from '../servers/until.ts'
import { checkActing } from './acting.ts'
import { checkCopying } from './copying.ts'
import { checkLooks } from './looks.ts'
import { checkManaging } from './managing.ts'
import { checkOrigins } from './origins.ts'
import { checkOutages } from './outages.ts'
import { checkSearching } from './searching.ts'
import { startShop } from './shop.ts'
import { checkSql } from './sql.ts'
import { launch, press, rowOf, visiting } from './visit.ts'

/** The web console as a person uses it, beside a stock client. */
const server = await startServer()
const kafka = new Kafka({ brokers: [server.address], logLevel: logLevel.NOTHING })
const admin = kafka.admin()
const producer = kafka.producer()
await Promise.all([admin.connect(), producer.connect()])
const topics = [
  { topic: 'orders', numPartitions: 3 },
  { topic: 'payments', numPartitions: 1 },
]
await admin.createTopics({ topics })
const send = (key: string, value: string) =>
  producer.send({ topic: 'orders', messages: [{ key, value, headers: { source: 'shop' } }] })
for (let id = 0; id < 120; id++)
  await send(`customer ${id}`, `{"id":${id},"exact":12345678901234567890}`)
const offsets = [0, 1, 2].map((partition) => ({ partition, offset: '0' }))
await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions: offsets })

const web = new Command(process.execPath, [
  ottlaMain,
  'console',
  '-b',
  server.address,
  '--port',
  '0',
])
const url = await until('the console listens', () => /http:\S+/.exec(web.printed)?.[0])
const browser = await launch('web console')

const visit = (place: string, look: (page: Page) => Promise<void>) =>
  visiting(browser, `${url}/${place}`, look)

await check(
  'metadata',
  'it opens on the overview, and says what it cannot show without a node',
  () =>
    visit('', async (page) => {
      await page.getByText('Nothing needs attention.').waitFor()
      await rowOf(page, 'billing').getByText('120').waitFor()
      equal(await page.getByRole('link', { name: 'MQTT' }).count(), 0)
      await press(page, 'Other services')
      await page.getByRole('link', { name: 'MQTT' }).click()
      await page.getByText('ottla serve --with console,mqtt').waitFor()
      await page.goto(`${url}/#/?search=pay`)
      await page.getByText('1 topic', { exact: true }).waitFor()
    }),
)

await check('metadata', 'topics are listed and found by name', () =>
  visit('#/topics', async (page) => {
    await rowOf(page, 'orders').getByText('120', { exact: true }).waitFor()
    await page.getByPlaceholder('Find a topic').fill('pay')
    await rowOf(page, 'orders').waitFor({ state: 'detached' })
    await page.getByRole('link', { name: 'payments' }).click()
    await page.getByText('No records here.').waitFor()
    await admin.deleteTopics({ topics: ['payments'] })
    await page.getByText('there is no topic payments').first().waitFor()
  }),
)

await check('consume', 'records are read page by page, and new ones appear', () =>
  visit('#/topics/orders', async (page) => {
    await rowOf(page, 'customer 119').waitFor()
    equal(await rowOf(page, 'customer 0').count(), 0)
    await page.getByRole('button', { name: 'More' }).click()
    await page.getByRole('button', { name: 'More' }).click()
    await rowOf(page, 'customer 0').first().waitFor()
    await send('late', 'fresh')
    await rowOf(page, 'late').waitFor()
    equal(await rowOf(page, 'customer').count(), 120)
    await page.getByLabel('live').uncheck()
    await send('meanwhile', 'fresh')
    await page.getByLabel('live').check()
    await rowOf(page, 'meanwhile').waitFor()
    equal(await rowOf(page, 'late').count(), 1)
  }),
)

await check('consume', 'a search finds a record, which shows every digit', () =>
  visit('#/topics/orders', async (page) => {
    await page.getByPlaceholder('Search keys').fill('CUSTOMER 77')
    await page.keyboard.press('Enter')
    await rowOf(page, 'customer 77').click()
    await page.getByText('"exact": 12345678901234567890').waitFor()
    await page.getByRole('link', { name: 'Link to this record' }).click()
    await page.reload()
    await page.getByRole('definition').getByText('shop').waitFor()
    await page.getByRole('button', { name: 'read-only' }).click()
    await page.getByText('started without --write').waitFor()
    equal(await page.getByRole('button', { name: 'Resend' }).count(), 0)
  }),
)

await check('groups', 'a group shows how far behind it is', () =>
  visit('#/groups', async (page) => {
    await rowOf(page, 'billing').getByText('122').waitFor()
    await page.getByRole('link', { name: 'billing' }).click()
    await page.getByText('Nobody is connected.').waitFor()
    equal(await rowOf(page, 'orders').count(), 3)
  }),
)

if (server.kind !== 'external') {
  await check(
    'restart',
    'the page tells that the broker is gone, and goes on when it is back',
    () =>
      visit('#/brokers', async (page) => {
        await page.getByText('1 broker').waitFor()
        await server.kill()
        await page
          .getByText(server.address, { exact: false })
          .filter({ hasText: 'refused' })
          .waitFor()
        await server.start()
        await page.getByText('1 broker').waitFor()
      }),
  )
}

await checkOrigins(browser)
await checkSearching(browser)
await checkOutages(browser)

const shop = await startShop()
await checkLooks(browser, shop)
await checkSql(browser, shop)
await checkActing(browser, shop)
await checkManaging(browser, shop)
await checkCopying(browser, shop)
await shop.close()

await browser.close()
await Promise.all([admin.disconnect(), producer.disconnect()])
web.child.kill('SIGTERM')
equal((await web.finish()).code, 0)
await server.dispose()
