import { deepEqual, equal, ok } from 'node:assert/strict'
import { text } from 'node:stream/consumers'
import { Kafka, logLevel } from 'kafkajs'
import type { Page } from 'playwright-core'
import { type Area, check } from '../runner/check.ts'
import { until } from '../servers/until.ts'
import { startConsole } from './console-in-browser.ts'
import { fieldOf, press, rowOf, visiting } from './visit.ts'

/** The list of records in Chromium, while its topic is written, emptied and created again. */
const { broker, browser, close } = await startConsole('records of the web console')
const kafka = new Kafka({ brokers: [...broker.brokers], logLevel: logLevel.NOTHING })
const admin = kafka.admin()
await admin.connect()

const numbered = (word: string, length: number) =>
  Array.from({ length }, (_, at) => ({ value: `${word} ${at}.` }))
const valuesOn = (page: Page) => page.locator('.records td.field:not(.key)').allInnerTexts()
const nextLook = (page: Page) => page.waitForResponse(/\/records\?.*from=since/)
const REFUSAL = 'was deleted and created again meanwhile'

/** Creates a topic with records, and opens a place below its page. */
async function scene(
  [area, test]: readonly [Area, string],
  [topic, records, place = '']: readonly [string, readonly { value: string }[], string?],
  act: (page: Page) => Promise<void>,
): Promise<void> {
  await broker.createTopics([{ name: topic, partitions: 1, configs: { 'retention.ms': -1 } }])
  if (records.length > 0) await broker.produce(topic, records)
  const url = `${broker.consoleUrl}/#/topics/${topic}${place}`
  await check(area, test, () => visiting(browser, url, act, { timezoneId: 'Europe/Vienna' }))
}

async function createAgain(topic: string, count: number): Promise<void> {
  await admin.deleteTopics({ topics: [topic] })
  await broker.createTopics([{ name: topic, partitions: 1 }])
  await broker.produce(topic, numbered('new', count))
}

/** Writes 500 records a second while `act` runs. */
async function whileBusy(topic: string, act: () => Promise<void>): Promise<void> {
  let [writing, count] = [Promise.resolve<unknown>(undefined), 0]
  const timer = setInterval(() => {
    writing = broker.produce(topic, numbered(`batch ${count++}, record`, 50))
  }, 100)
  try {
    await act()
  } finally {
    clearInterval(timer)
    await writing
  }
}

/** Resolves when the page has reloaded the topic's figures, which takes longer than three looks. */
async function afterSomeLooks(page: Page, topic: string): Promise<void> {
  await page.waitForResponse((response) => response.url().endsWith(`/api/topics/${topic}`))
  await page.waitForResponse((response) => response.url().endsWith(`/api/topics/${topic}`))
}

await scene(
  ['consume', 'a live search counts the records that arrive'],
  ['arriving', [], '?search=needle'],
  async (page) => {
    await page.getByText('Nothing found in 0 records.').waitFor()
    for (const total of ['15 found in 1,500', '30 found in 3,000']) {
      const values = Array.from({ length: 1_500 }, (_, at) => (at % 100 === 0 ? 'needle' : 'hay'))
      await broker.produce(
        'arriving',
        values.map((value) => ({ value })),
      )
      await page.getByText(`${total} records.`).waitFor()
    }
  },
)

await scene(
  ['transactions', 'the list, the dialog and the file of an export agree'],
  ['ledger', [], '?search=entry'],
  async (page) => {
    const producer = kafka.producer({ transactionalId: 'bank', maxInFlightRequests: 1 })
    await producer.connect()
    for (const end of ['commit', 'commit', 'abort'] as const) {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'ledger', messages: [{ value: `entry to ${end}` }] })
      if (end === 'abort') await rowOf(page, 'entry to abort').getByText('open').waitFor()
      await transaction[end]()
    }
    await producer.disconnect()
    await rowOf(page, 'entry to abort').getByText('aborted').waitFor()
    await page.getByText('3 found in 3 records. An export leaves out 1 of aborted').waitFor()
    await press(page, 'Export')
    await page.getByText(/^2 records, the oldest first/).waitFor()
    const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Download')])
    equal((await text(await download.createReadStream())).trim().split('\n').length, 2)
  },
)

await scene(
  ['consume', 'a filter says why it cannot compare with 1,000'],
  ['totals', [{ value: '{"total":5}' }], '?field=total&is=gt&value=1,000'],
  (page) => page.getByRole('alert').getByText('total cannot be compared with "1,000"').waitFor(),
)

for (const isLive of [true, false]) {
  const topic = `again-${isLive}`
  await scene(
    ['consume', `a list that is ${isLive ? 'live' : 'paused'} begins again with a later topic`],
    [topic, numbered('old', 10)],
    async (page) => {
      await rowOf(page, 'old 9.').waitFor()
      await page.getByLabel('live').setChecked(isLive)
      await createAgain(topic, 15)
      await rowOf(page, 'new 14.').waitFor()
      const expected = numbered('new', 15).map(({ value }) => value)
      deepEqual(await valuesOn(page), expected.toReversed())
    },
  )
}

await scene(
  ['consume', 'looks and pages add no records of a later topic to the list'],
  ['paged', numbered('old', 60)],
  async (page) => {
    await rowOf(page, 'old 59.').waitFor()
    // Without the topic's figures, only the records themselves can tell of the later topic.
    await page.route('**/api/topics/paged', (route) => route.abort())
    await page.getByLabel('live').uncheck()
    await createAgain('paged', 70)
    await press(page, 'More')
    await rowOf(page, 'new 69.').waitFor()
    equal(await rowOf(page, 'old').count(), 0)
    await page.getByLabel('live').uncheck()
    await createAgain('paged', 71)
    await page.getByLabel('live').check()
    await rowOf(page, 'new 70.').waitFor()
    equal((await valuesOn(page)).length, 50)
  },
)

await scene(
  ['consume', 'records that are deleted elsewhere leave the list'],
  ['emptied', numbered('old', 10)],
  async (page) => {
    const trim = (offset: string) =>
      admin.deleteTopicRecords({ topic: 'emptied', partitions: [{ partition: 0, offset }] })
    await rowOf(page, 'old 0.').waitFor()
    // Without this, kafkajs does not know the leader.
    await admin.fetchTopicOffsets('emptied')
    await trim('8')
    await rowOf(page, 'old 0.').waitFor({ state: 'detached' })
    deepEqual(await valuesOn(page), ['old 9.', 'old 8.'])
    await trim('10')
    await page.getByText('No records here.').waitFor()
  },
)

await scene(
  ['produce', "a record's page neither sends nor shows a record of a later topic"],
  ['single', numbered('old', 1), '/records/0/0'],
  async (page) => {
    await page.waitForURL(/topicId=/)
    await page.waitForLoadState('networkidle')
    await createAgain('single', 1)
    for (const [opener, action] of [['Resend', 'Send'], ['Produce a copy']]) {
      await press(page, `${opener}`)
      if (action !== undefined) await press(page, action)
      await page.getByRole('dialog').getByText(REFUSAL).waitFor()
      await page.keyboard.press('Escape')
    }
    await page.reload()
    await page.getByText(REFUSAL).waitFor()
    equal(await page.getByText('new 0.').count(), 0)
    equal((await broker.records('single')).length, 1)
  },
)

await scene(
  ['produce', 'a dialog and a link of the list stay with the topic of their record'],
  ['listed', numbered('old', 1)],
  async (page) => {
    await rowOf(page, 'old 0.').click()
    const link = await page.getByRole('link', { name: 'Link to this record' }).getAttribute('href')
    await press(page, 'Resend')
    await createAgain('listed', 1)
    await afterSomeLooks(page, 'listed')
    await press(page, 'Send')
    await page.getByRole('dialog').getByText(REFUSAL).waitFor()
    await page.keyboard.press('Escape')
    await rowOf(page, 'new 0.').waitFor()
    await page.goto(`${broker.consoleUrl}/${link}`)
    await page.getByText(REFUSAL).waitFor()
  },
)

await scene(
  ['consume', 'a slow click opens its record while 500 arrive each second'],
  ['clicked', numbered('first', 1)],
  (page) =>
    whileBusy('clicked', async () => {
      await rowOf(page, 'first').waitFor({ state: 'detached' })
      await rowOf(page, 'batch').first().waitFor()
      await page.locator('.records').hover({ position: { x: 400, y: 100 } })
      await page.mouse.down()
      const before = await valuesOn(page)
      await afterSomeLooks(page, 'clicked')
      await page.mouse.up()
      await page.getByRole('link', { name: 'Link to this record' }).waitFor()
      deepEqual(await valuesOn(page), before)
    }),
)

await scene(
  ['consume', 'the records of "More" stay while 500 arrive each second'],
  ['more', numbered('first', 100)],
  (page) =>
    whileBusy('more', async () => {
      await nextLook(page)
      await press(page, 'More')
      await page.getByRole('checkbox', { name: 'live', checked: false }).waitFor()
      const kept = await valuesOn(page)
      ok(kept.length >= 100, `${kept.length} records`)
      await page.getByLabel('live').check()
      await rowOf(page, `${kept[0]}`.trim()).waitFor({ state: 'detached' })
    }),
)

for (const from of ['newest', 'oldest']) {
  await scene(
    ['produce', `a copy appears in a list with the ${from} first`],
    [`copied-${from}`, numbered('original', 1), `?from=${from}`],
    async (page) => {
      await rowOf(page, 'original').click()
      await press(page, 'Produce a copy')
      await fieldOf(page, 'Value').fill('changed')
      await page.locator('button[type=submit][aria-disabled=false]').click()
      await page.locator('.records td.field', { hasText: 'changed' }).waitFor()
    },
  )
}

await scene(
  ['consume', 'a time shows its zone, and typing it makes one entry in the history'],
  ['timed', []],
  async (page) => {
    await broker.produce('timed', [
      { value: 'winter', timestamp: Date.UTC(2026, 0, 1, 12) },
      { value: 'summer', timestamp: Date.UTC(2026, 6, 1, 12) },
    ])
    await rowOf(page, 'winter').getByText('2026-01-01 13:00:00.000 UTC+1').waitFor()
    await rowOf(page, 'summer').getByText('2026-07-01 14:00:00.000 UTC+2').waitFor()
    await page.getByLabel('Where to start').selectOption('time')
    await page.getByText('Europe/Vienna').waitFor()
    const entries = (): Promise<number> => page.evaluate('history.length')
    const field = page.getByLabel('Time', { exact: true })
    await field.fill('2025-01-01T00:00:01')
    await page.waitForURL(/from=time/)
    const before = await entries()
    await field.blur()
    await field.pressSequentially('03152026')
    await page.keyboard.press('Enter')
    await rowOf(page, 'winter').waitFor({ state: 'detached' })
    await field.blur()
    await until('the address has the time', () =>
      page.url().endsWith(`${Date.UTC(2026, 2, 14, 23, 0, 1)}`),
    )
    equal(await entries(), before + 1)
    await page.setViewportSize({ width: 360, height: 700 })
    equal(await page.evaluate('document.documentElement.scrollWidth'), 360)
  },
)

await scene(
  ['consume', 'a search that was not sent stays behind on its page'],
  ['unsent', numbered('first', 1)],
  async (page) => {
    await page.getByPlaceholder('Search keys').pressSequentially('hit')
    await page.goto(`${broker.consoleUrl}/#/topics`)
    await page.getByRole('link', { name: 'unsent' }).waitFor()
    equal(new URL(page.url()).hash, '#/topics')
  },
)

await admin.disconnect()
await close()
