import { pathToFileURL } from 'node:url'
import { Kafka, logLevel } from 'kafkajs'
import type { Browser } from 'playwright-core'
import { check } from '../runner/check.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { press, rowOf, visiting } from './visit.ts'

/** Finds the oldest of many records, whose key is a number, and has a group skip it. */
export async function checkSearching(browser: Browser): Promise<void> {
  const ottla: typeof import('../../src/embed/index.ts') = await import(
    new URL('index.js', pathToFileURL(ottlaMain)).href
  )
  const properties = { 'ottla.console.write': true }
  const broker = await ottla.startBroker({ console: true, topics: ['orders'], properties })
  await broker.produce('orders', [
    { key: Buffer.from('0000000000001267', 'hex'), value: '{"a":"\\u003cb\\u003eM\\u00fcller"}' },
    ...Array.from({ length: 1_999 }, () => ({ value: 'hay' })),
  ])
  const shown = '<b>Müller'

  await check('consume', 'a search goes on by itself, stops, and has the chosen decoder', () =>
    visiting(browser, `${broker.consoleUrl}/#/topics/orders`, async (page) => {
      // With slow fetches, a step of the search reads at most 400 records.
      broker.faults.add({ api: 'Fetch', action: { delayMs: 400 } })
      await page.getByPlaceholder('Search keys').fill('4711')
      await page.keyboard.press('Enter')
      await page.getByText(/^Nothing found in [5-9]\d\d records; [\d,]+ are left/).waitFor()
      await press(page, 'Stop')
      await page.getByRole('progressbar').waitFor({ state: 'detached' })
      broker.faults.clear()
      await press(page, 'Search on')
      await page.getByText('1 found in 2,000 records.').waitFor()
      await rowOf(page, shown).getByText('4711').waitFor()
      await page.getByLabel('Decoder of keys').selectOption('hex')
      await page.getByText('No record fits the search.').waitFor()
      await page.getByPlaceholder('Search keys').fill('1267')
      await page.keyboard.press('Enter')
      await rowOf(page, shown).click()
      await page.getByRole('link', { name: 'Link to this record' }).click()
      await page.getByRole('heading', { name: 'A record of' }).waitFor()
      await page.getByText('0000000000001267').waitFor()
    }),
  )

  const kafka = new Kafka({ brokers: [...broker.brokers], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 50 })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ autoCommit: false, eachBatch: () => Promise.resolve() })
  await check('groups', 'a group links to its next record, and skips it once it is stopped', () =>
    visiting(browser, `${broker.consoleUrl}/#/groups/billing`, async (page) => {
      await page.getByRole('link', { name: 'Record 0' }).click()
      await page.getByText(shown).waitFor()
      await page.goBack()
      await press(page, 'Skip offset 0 of orders-0')
      await page.getByText('once all have stopped').waitFor()
      await consumer.disconnect()
      await press(page, 'Skip')
      await page.getByRole('link', { name: 'Record 1' }).waitFor()
    }),
  )
  await consumer.disconnect()
  await broker.close()
}
