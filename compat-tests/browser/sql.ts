import { equal, match } from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import type { Browser, Page } from 'playwright-core'
import { check } from '../runner/check.ts'
import { MARKUP, ORDERS, type Shop } from './shop.ts'
import { press, rowOf, visiting } from './visit.ts'

const ENDLESS = 'SELECT count(*) FROM range(1e15::BIGINT) WHERE hash(range) = 1'

/** The page for SQL. */
export async function checkSql(browser: Browser, shop: Shop): Promise<void> {
  const scene = (test: string, place: string, user: string, act: (page: Page) => Promise<void>) =>
    check('consume', test, () => visiting(browser, `${shop.url}/#/${place}`, act, shop.as(user)))
  const editorOf = (page: Page) => page.getByRole('textbox', { name: 'SQL' })
  const run = async (page: Page, sql: string) => {
    await editorOf(page).fill(sql)
    await page.keyboard.press('Control+Enter')
  }

  await scene('SQL reads the topics of its user', 'topics/orders', 'ann', async (page) => {
    await page.getByRole('link', { name: 'Query with SQL' }).click()
    match(await editorOf(page).inputValue(), /FROM "orders"/)
    await run(page, 'SELECT customer.country, count(*) AS n FROM orders GROUP BY ALL')
    await rowOf(page, 'DE')
      .getByText(String(ORDERS / 3))
      .waitFor()
    equal(await page.getByRole('figure').locator('rect').count(), 3)
    await run(page, "SELECT '🙂'\n/* 🙂 */ FROM jobs")
    await page.getByRole('alert').getByText('line 2, column 14: there is no topic').waitFor()
    equal(await page.locator('mark').textContent(), 'jobs')
    await page.keyboard.type('no_')
    match(await editorOf(page).inputValue(), /FROM no_jobs$/)
  })

  await scene('SQL is cancelled, and its result stays text', 'sql', 'admin', async (page) => {
    // More of them than one user may have at a time.
    for (let count = 0; count < 3; count++) {
      const answered = page.waitForResponse((each) => each.request().method() === 'POST')
      await run(page, ENDLESS)
      equal((await answered).status(), 200)
      await page.getByRole('progressbar').waitFor()
      await press(page, 'Cancel')
      await page.getByText('Cancelled.').waitFor()
    }
    await run(page, `SELECT '${MARKUP}' AS "=a", '=1+1' AS b, 9007199254740993 AS c, NULL AS d`)
    await rowOf(page, MARKUP).getByText('9007199254740993').waitFor()
    const downloading = page.waitForEvent('download')
    await press(page, 'Download CSV')
    equal(
      await readFile(await (await downloading).path(), 'utf8'),
      `\ufeff"'=a","b","c","d"\r\n"${MARKUP.replaceAll('"', '""')}","'=1+1","'9007199254740993",\r\n`,
    )
  })

  await scene('a query gets another script', 'sql/queries/big-orders', 'admin', async (page) => {
    await press(page, 'Edit the script')
    const field = page.getByRole('textbox', { name: 'Script' })
    const script = await field.inputValue()
    await field.fill(`${script} INSERT INTO counts SELECT DISTINCT id FROM orders`)
    await press(page, 'Replace')
    await page.getByRole('alert').getByText('has changed too much').waitFor()
    await field.fill(script.replace('480', '490'))
    await press(page, 'Replace')
    await page.locator('pre').getByText('total > 490').waitFor()
  })

  await scene('continuous queries of others are not listed', 'sql/queries', 'ann', (page) =>
    page.getByText('There is nothing here that you may see.').waitFor(),
  )
}
