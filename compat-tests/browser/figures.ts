// What the console's lists, charts and previews say, and names that a URL would change.
import { deepEqual, equal, ok } from 'node:assert/strict'
import type { Page } from 'playwright-core'
import { type Area, check } from '../runner/check.ts'
import { requireGoodLooks } from './looks.ts'
import { startShop } from './shop.ts'
import { fieldOf, launch, press, rowOf, visiting } from './visit.ts'

const shop = await startShop()
const browser = await launch("the console's figures")
const { admin, producer } = shop

function scene(area: Area, test: string, place: string, act: (page: Page) => Promise<void>) {
  return check(area, test, () => visiting(browser, `${shop.url}/#/${place}`, act, shop.as('admin')))
}

await check('security', 'a user without rights reads that the lists are hidden', () =>
  visiting(
    browser,
    `${shop.url}/#/overview`,
    async (page) => {
      await page.getByText('Topics on which you lack DESCRIBE are hidden.').waitFor()
      for (const place of ['groups', 'connectors', 'sql/queries', 'pubsub', 'topics?search=jobs']) {
        await page.goto(`${shop.url}/#/nowhere`)
        await page.getByText('There is no page').waitFor()
        await page.goto(`${shop.url}/#/${place}`)
        await page.getByText('There is nothing here that you may see.').waitFor()
        await page.getByText(/you lack DESCRIBE/).waitFor()
      }
      await requireGoodLooks(page, 'hidden')
    },
    shop.as('ann'),
  ),
)

await scene(
  'consume',
  'a chart has the counts of a grouping, by all its keys',
  'sql',
  async (page) => {
    const barsOf = async (sql: string, rows: number) => {
      await page.getByRole('textbox', { name: 'SQL' }).fill(`${sql} GROUP BY ALL ORDER BY ALL`)
      await page.keyboard.press('Control+Enter')
      await page.getByText(`${rows} rows`, { exact: true }).waitFor()
      return (await page.locator('.bars > :is(bdi, span)').allInnerTexts()).join(' ')
    }
    equal(await barsOf('SELECT count(*) n, 7 + id % 2 store FROM orders', 2), '7 300 8 300')
    const twice = 'SELECT customer.country, id % 2 store, count(*) n FROM orders WHERE id % 3 > 0'
    equal(await barsOf(twice, 4), 'DE · 0 100 DE · 1 100 FR · 0 100 FR · 1 100')
    await requireGoodLooks(page, 'two-keys')
    await page.getByLabel('Further labels').selectOption('')
    deepEqual(await page.locator('.bars bdi').allInnerTexts(), ['DE', 'DE', 'FR', 'FR'])
  },
)

await scene('consume', 'an analysis marks the keys of a sample', 'topics', async (page) => {
  const messages = Array.from({ length: 25_000 }, (_, key) => ({ key: `${key}`, value: 'v' }))
  await producer.send({ topic: 'payments', messages })
  await page.goto(`${shop.url}/#/topics/payments/analysis`)
  await page.getByText('Distinct in the sample').waitFor()
  await page.getByText(/These are counts of [\d,]+ of about 25,000 records/).waitFor()
  await page.getByRole('heading', { name: 'Keys in the sample' }).scrollIntoViewIfNeeded()
  await requireGoodLooks(page, 'sample')
})

await scene('offsets', 'a preview counts partitions without an offset', 'groups', async (page) => {
  const partitions = [{ partition: 0, offset: '2' }]
  await admin.setOffsets({ groupId: 'partly', topic: 'orders', partitions })
  await page.getByRole('link', { name: 'partly' }).click()
  await press(page, 'Reset offsets')
  await fieldOf(page, 'Move to').selectOption('latest')
  await press(page, 'Preview')
  await page.getByText('skip 598').waitFor()
  await page.getByText('It has no offset in 2 partitions').waitFor()
  await requireGoodLooks(page, 'reset-partly')
})

await scene(
  'offsets',
  'the group of a sink is reset once that is paused',
  'groups',
  async (page) => {
    const preview = async () => {
      await press(page, 'Reset offsets')
      await press(page, 'Preview')
      await page.getByText('600 records again').waitFor()
    }
    await rowOf(page, 'connect-orders-to-lake').getByText('Stable').waitFor()
    await page.getByRole('link', { name: 'connect-orders-to-lake' }).click()
    await page.getByText('ottla-worker').first().waitFor()
    await requireGoodLooks(page, 'sink-group')
    await preview()
    await page.getByText('The connector orders-to-lake runs in this group.').waitFor()
    ok(await page.getByRole('button', { name: 'Reset 3 offsets' }).isDisabled())
    await page.keyboard.press('Escape')
    await page.getByRole('link', { name: 'orders-to-lake', exact: true }).click()
    await press(page, 'Pause')
    await press(page, 'Pause')
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    await page.goBack()
    await page.getByText('Nobody is connected.').waitFor()
    await preview()
    await press(page, 'Reset 3 offsets')
    await page.getByText('are reset.').waitFor()
  },
)

await scene(
  'groups',
  'groups with dots and slashes open, and are deleted',
  'groups',
  async (page) => {
    const groupIds = ['.', '..', '~..', '../topics', '%2e%2e', '100%', 'a?b#c']
    for (const groupId of groupIds) {
      await admin.setOffsets({
        groupId,
        topic: 'jobs',
        partitions: [{ partition: 0, offset: '1' }],
      })
    }
    for (const groupId of groupIds) {
      await page.getByRole('link', { name: groupId, exact: true }).click()
      await page.reload()
      await page.getByRole('heading', { name: groupId, exact: true }).waitFor()
      await rowOf(page, 'jobs').waitFor()
      await press(page, 'Delete')
      await press(page, 'Delete')
      await page.getByText(`The group ${groupId} is deleted.`).waitFor()
      ok((await admin.listGroups()).groups.every((each) => each.groupId !== groupId))
    }
  },
)

await browser.close()
await shop.close()
