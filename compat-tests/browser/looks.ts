import { deepEqual } from 'node:assert/strict'
import { join } from 'node:path'
import axe from 'axe-core'
import type { Browser, Page } from 'playwright-core'
import { check } from '../runner/check.ts'
import type { Shop } from './shop.ts'
import { press, rowOf, visiting } from './visit.ts'

/** A folder for a picture of each scene, to look at after a change of the page. */
const PICTURES = process.env['OTTLA_SCREENSHOTS']

const PER_COUNTRY = `SELECT time_bucket(INTERVAL 5 MINUTE, timestamp) AS time, customer.country, sum(total) AS sum
FROM orders GROUP BY ALL ORDER BY ALL`

const sqlPlace = (sql: string) => `sql?${new URLSearchParams({ sql })}`

/** A name, the address, a text that is there once it has loaded, and buttons to press then. */
const SCENES: readonly (readonly [string, string, string, ...string[]])[] = [
  ['overview', 'overview', 'The connector jobs-to-lake'],
  ['topics', 'topics', ' KB'],
  ['create', 'topics', ' KB', 'Create a topic'],
  ['records', 'topics/orders?field=total&is=gt&value=480', 'customer-'],
  ['filter', 'topics/orders', 'customer-', 'Filter by a field'],
  ['export', 'topics/orders', 'customer-', 'Export'],
  ['trim', 'topics/jobs', 'resize', 'Trim', 'Preview'],
  ['delete', 'topics/orders', 'customer-', 'Delete'],
  ['produce', 'topics/payments', 'No records here.', 'Produce'],
  ['record', 'topics/orders/records/1/7', 'customer-22'],
  ['resend', 'topics/orders/records/1/7', 'customer-22', 'Resend'],
  ['copy', 'topics/orders/records/1/7', 'customer-22', 'Produce a copy'],
  ['key', 'topics/accounts/keys?key=alice', 'deposited'],
  ['key-missing', 'topics/accounts/keys?key=nobody', 'The key has no record.'],
  ['key-no-index', 'topics/orders/keys', 'This topic has no key index.'],
  ['letters', 'topics/dlq.jobs', 'from jobs'],
  ['redrive', 'topics/dlq.jobs', 'from jobs', 'Redrive all'],
  ['rate', 'topics/orders/rate', 'Records per second'],
  ['clients', 'topics/orders/clients', 'mailer'],
  ['clients-mqtt', 'topics/mqtt/clients', 'till-1'],
  ['topic-groups', 'topics/orders/groups', 'billing'],
  ['partitions', 'topics/orders/partitions', 'Partition 2'],
  ['analysis', 'topics/orders/analysis', 'Most frequent'],
  ['settings', 'topics/orders/settings', 'retention.ms'],
  ['configure', 'topics/orders/settings', 'retention.ms', 'Change retention.ms', 'Review'],
  ['groups', 'groups', 'billing'],
  ['group', 'groups/billing', 'Progress'],
  ['reset', 'groups/billing', 'Progress', 'Reset offsets', 'Preview'],
  ['group-delete', 'groups/billing', 'Progress', 'Delete'],
  ['sql', 'sql', 'Ctrl-Enter'],
  [
    'sql-bars',
    sqlPlace('SELECT key, sum(total) AS sum FROM orders GROUP BY 1 LIMIT 6'),
    'Run',
    'Run',
  ],
  ['sql-lines', sqlPlace(PER_COUNTRY), 'Run', 'Run'],
  ['sql-mistake', sqlPlace('SELECT id,\n  totl FROM orders'), 'Run', 'Run'],
  ['queries', 'sql/queries', 'running'],
  ['query', 'sql/queries/big-orders', 'INSERT INTO'],
  ['connectors', 'connectors', 'failed'],
  ['connector', 'connectors/jobs-to-lake', 'failed'],
  ['connector-create', 'connectors', 'failed', 'Create a connector'],
  ['connector-edit', 'connectors/jobs-to-lake', 'failed', 'Edit'],
  ['schemas', 'schemas', 'payments-value'],
  ['schema', 'schemas/payments-value', '"Payment"'],
  ['comparison', 'schemas/payments-value?version=2&with=1', 'lines added'],
  ['schema-version', 'schemas/payments-value', '"Payment"', 'New version'],
  ['compatibility', 'schemas/payments-value', '"Payment"', 'Set compatibility'],
  ['webhooks', 'webhooks', 'renderer'],
  ['webhook', 'webhooks/renderer', 'Last failure'],
  ['webhook-create', 'webhooks', 'renderer', 'Create a webhook'],
  ['webhook-delete', 'webhooks/crm', 'Settings', 'Delete'],
  ['mqtt', 'mqtt', 'till-1'],
  ['devices', 'mqtt/devices', 'boiler'],
  ['kinesis', 'kinesis', 'orders'],
  ['pubsub', 'pubsub', 'mailer'],
  ['acl-add', 'acls', 'User:ann', 'Add an ACL'],
  ['acls', 'acls', 'User:ann'],
  ['brokers', 'brokers', 'controller'],
  ['missing', 'topics/nothing', 'there is no topic'],
]

/** What some scenes show only after a further request. */
const LATE: ReadonlyMap<string, string | RegExp> = new Map<string, string | RegExp>([
  ['overview', /^at \d/],
  ['export', '600 records, the oldest first'],
  ['trim', 'cannot be undone'],
  ['produce', 'for version 2'],
  ['copy', 'keeps its bytes'],
  ['schema', 'Copy sample'],
  ['redrive', 'letters of webhooks'],
  ['group', /^at \d/],
  ['sql-bars', '6 rows'],
  ['sql-lines', /^\d+ rows$/],
  ['sql-mistake', 'line 2, column 3'],
  ['reset', 'The group will read'],
])

/** Every page and dialog, wide and narrow, in light and dark. */
export async function checkLooks(browser: Browser, shop: Shop): Promise<void> {
  const look = async (page: Page) => {
    const flaws: string[] = []
    await page.evaluate(axe.source)
    for (const [name, place, text, ...buttons] of SCENES) {
      await page.goto(`${shop.url}/#/nowhere`)
      await page.getByText('There is no page').waitFor()
      await page.goto(`${shop.url}/#/${place}`)
      await page.getByRole('main').getByText(text).first().waitFor()
      for (const button of buttons) await press(page, button)
      await page.locator('[aria-busy=true]').waitFor({ state: 'detached' })
      const late = LATE.get(name)
      if (late !== undefined) await page.getByText(late).filter({ visible: true }).first().waitFor()
      if (name === 'letters') await rowOf(page, 'from jobs').first().click()
      flaws.push(...(await flawsOf(page, name)))
    }
    deepEqual(flaws, [])
    const pages = await page.getByRole('navigation', { name: 'Cluster' }).getByRole('link').all()
    for (const link of pages) {
      const place = (await link.getAttribute('href'))?.slice(2)
      deepEqual([place, SCENES.some((scene) => scene[1] === place)], [place, true])
    }
  }
  await check('admin', 'every page fits 390 px, and passes axe-core in light and dark', () =>
    visiting(browser, shop.url, look, shop.as('admin')),
  )
}

/** Fails unless the page as it is now passes the checks of `checkLooks`. */
export async function requireGoodLooks(page: Page, name: string): Promise<void> {
  await page.evaluate(axe.source)
  deepEqual(await flawsOf(page, name), [])
}

async function flawsOf(page: Page, name: string): Promise<string[]> {
  const flaws: string[] = []
  for (const [width, colorScheme] of VIEWS) {
    await page.setViewportSize({ width, height: 800 })
    await page.emulateMedia({ colorScheme })
    const scene = `${name}-${width}-${colorScheme}`
    flaws.push(...(await page.evaluate<string[]>(FLAWS)).map((flaw) => `${scene}: ${flaw}`))
    if (PICTURES !== undefined)
      await page.screenshot({ path: join(PICTURES, `${scene}.png`), animations: 'disabled' })
  }
  return flaws
}

const VIEWS = [
  [390, 'light'],
  [390, 'dark'],
  [1200, 'dark'],
  [1200, 'light'],
] as const

/** Runs in the page. */
const FLAWS = `(async () => {
  const flaws = new Set()
  const scope = document.querySelector('dialog[open]') ?? document.body
  for (const box of [document.documentElement, ...scope.querySelectorAll('nav, .table, .content')]) {
    if (box.scrollWidth > box.clientWidth) flaws.add('scrolls sideways: ' + box.localName)
  }
  const { violations } = await axe.run(scope.open ? scope : document, { resultTypes: ['violations'] })
  for (const { id, nodes } of violations) flaws.add(id + ': ' + nodes[0].html.slice(0, 200))
  return [...flaws]
})()`
