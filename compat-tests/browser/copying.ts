import { deepEqual, equal, ok } from 'node:assert/strict'
import type { Browser, Page } from 'playwright-core'
import { type Area, check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { enter } from './acting.ts'
import type { Shop } from './shop.ts'
import { fieldOf, press, visiting } from './visit.ts'

/** The value is longer than a page shows, and has line ends that a text area would change. */
const VALUE = `first\r\n${'x'.repeat(70_000)}\r\nlast`

/** Copies of records, and samples for schemas. */
export async function checkCopying(browser: Browser, shop: Shop): Promise<void> {
  const scene = (area: Area, test: string, place: string, act: (page: Page) => Promise<void>) =>
    check(area, test, () => visiting(browser, `${shop.url}/#/${place}`, act, shop.as('admin')))
  const contentsOf = async (topic: string) => {
    const words = shop.ottla('consume', topic, '--from-beginning', '-e', '-o', 'json')
    const { stdout } = await new Command(process.execPath, words).finish()
    return `${stdout}`
      .trim()
      .split('\n')
      .map((line) => {
        const { topic, offset, timestamp, ...content } = JSON.parse(line)
        return content
      })
  }
  await shop.admin.createTopics({ topics: [{ topic: 'originals' }, { topic: 'copies' }] })
  const headers = { trace: [Buffer.of(255, 0), 'two\nlines'] }
  await shop.producer.send({
    topic: 'originals',
    messages: [{ key: Buffer.of(0, 200), value: VALUE, headers }],
  })
  const record = 'topics/originals/records/0/0'

  await scene(
    'consume',
    'a record is copied whole, also without navigator.clipboard',
    record,
    async (page) => {
      await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
      await page.evaluate('window.kept = navigator.clipboard')
      await enter(page, 'Copy record')
      await page.getByText('The record is copied').waitFor()
      equal(JSON.parse(await page.evaluate('kept.readText()')).keyBase64, 'AMg=')
      await page.evaluate('delete Navigator.prototype.clipboard')
      await enter(page, 'Copy value')
      await page.getByText('The value is copied.').waitFor()
      ok((await page.evaluate('kept.readText()')) === VALUE)
    },
  )

  await scene('produce', 'a copy differs only in what was changed', record, async (page) => {
    await enter(page, 'Produce a copy')
    await fieldOf(page, 'To the topic').fill('copies')
    await fieldOf(page, 'Value').press('Control+End')
    await page.keyboard.type('\n!')
    await enter(page, 'Send')
    await page.getByText('Stored in copies').waitFor()
    const [[original], copies] = await Promise.all([contentsOf('originals'), contentsOf('copies')])
    deepEqual(copies, [{ ...original, value: `${VALUE}\r\n!` }])
  })

  await scene(
    'produce',
    'a sample is produced, and copied with its schema',
    'topics/copies',
    async (page) => {
      await press(page, 'Produce')
      await fieldOf(page, 'Value format').selectOption('payments-value')
      await enter(page, 'Insert a sample value')
      await page.getByRole('button', { name: 'Replace with a sample value' }).waitFor()
      await enter(page, 'Send')
      await page.getByRole('link', { name: 'offset 1 of partition 0' }).click()
      await enter(page, 'Produce a copy')
      equal(await fieldOf(page, 'Value').inputValue(), '{"id":1,"total":1,"note":""}')
      await fieldOf(page, 'Value').fill('{"id":9007199254740993,"total":1}')
      await press(page, 'Send')
      await page.getByRole('link', { name: 'offset 2 of partition 0' }).click()
      await page.getByText('"id": 9007199254740993').waitFor()
    },
  )
}
