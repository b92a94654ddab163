import { deepEqual, equal, ok } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { Webhook, WebhookVerificationError } from 'standardwebhooks'
import { selfSigned } from '../../src/security/self-signed.ts'
import { startReceiver } from '../../test/receiver.ts'
import { fileSink } from '../connect-api/worker.ts'
import { check } from '../runner/check.ts'
import { until } from '../servers/until.ts'
import { startConsole } from './console-in-browser.ts'
import { fieldOf, press, rowOf, visiting } from './visit.ts'

/** The jobs that the console finishes: queries, webhooks, connectors, settings and redrives. */
const folder = mkdtempSync(join(tmpdir(), 'ottla-jobs-'))
const { privateKey: key, certificate: cert } = selfSigned(['127.0.0.1'], Date.now())
writeFileSync(join(folder, 'ca.pem'), cert)
const receiver = await startReceiver({ key, cert })
const { broker, browser, close } = await startConsole('jobs of the web console', {
  ...{ http: true, connect: true, sql: true },
  topics: ['orders', 'paid', 'lines', 'work', 'work.dead'],
  properties: { 'ottla.webhooks.ssl.ca.location': join(folder, 'ca.pem') },
})

const STALE = 'has been changed since you opened this form'
const PICTURES = process.env['OTTLA_SCREENSHOTS']

const open = (place: string, act: (page: Page) => Promise<void>) =>
  visiting(browser, `${broker.consoleUrl}/#/${place}`, act)
const scene = (test: string, place: string, act: (page: Page) => Promise<void>) =>
  check('admin', test, () => open(place, act))
const shown = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor()
const closed = (page: Page) => page.getByRole('dialog').waitFor({ state: 'detached' })
const stateIs = (page: Page, state: string) =>
  page.locator('.tag').getByText(state, { exact: true }).waitFor()

async function fill(page: Page, opener: string, fields: Readonly<Record<string, string>> = {}) {
  await press(page, opener)
  await page.getByRole('dialog').waitFor()
  for (const [label, text] of Object.entries(fields)) await fieldOf(page, label).fill(text)
}

async function confirm(page: Page, verb: string): Promise<void> {
  await fill(page, verb)
  await press(page, verb)
  await closed(page)
}

/** Leaves a picture for a desktop, and one for a phone in dark mode. */
async function picture(page: Page, name: string): Promise<void> {
  if (PICTURES === undefined) return
  await page.screenshot({ path: join(PICTURES, `${name}.png`) })
  await page.setViewportSize({ width: 390, height: 760 })
  await page.emulateMedia({ colorScheme: 'dark' })
  await page.screenshot({ path: join(PICTURES, `${name}-phone.png`) })
  await page.setViewportSize({ width: 1280, height: 720 })
  await page.emulateMedia({ colorScheme: 'light' })
}

const script = (least: number) =>
  `CREATE TABLE orders (total INT);\nINSERT INTO large SELECT total FROM orders WHERE total > ${least};`

await scene(
  'a script becomes a query, which is edited, stopped and deleted',
  'sql',
  async (page) => {
    const offer = page.getByRole('button', { name: 'Create a continuous query' })
    await page.getByRole('textbox', { name: 'SQL' }).fill('SELECT 1')
    equal(await offer.count(), 0)
    await page.getByRole('textbox', { name: 'SQL' }).fill(script(1))
    await picture(page, 'editor-offer')
    await fill(page, 'Create a continuous query', { Name: 'big' })
    await press(page, 'Create')
    await stateIs(page, 'running')
    await confirm(page, 'Stop')
    await stateIs(page, 'stopped')
    await fill(page, 'Edit the script', { Script: script(3) })
    await open('sql/queries/big', async (other) => {
      await fill(other, 'Edit the script', { Script: script(2) })
      await press(other, 'Replace')
      await shown(other, 'The script of big is replaced.')
    })
    // The page behind the form has the new script by then, which must not become its basis.
    await page.locator('pre').getByText('total > 2').waitFor()
    await press(page, 'Replace')
    await shown(page, STALE)
    equal(await fieldOf(page, 'Script').inputValue(), script(3))
    await picture(page, 'stale-script')
    await press(page, 'Cancel')
    await confirm(page, 'Start')
    await stateIs(page, 'running')
    await picture(page, 'query')
    await confirm(page, 'Delete')
    await shown(page, 'There are no continuous queries yet.')
  },
)

await scene('a webhook signs for an HTTPS receiver, and is tried now', 'webhooks', async (page) => {
  const [secret, other] = ['a', 'b'].map((letter) => `whsec_${btoa(letter.repeat(32))}`)
  let known = `${other}`
  const accepted: unknown[] = []
  const hook = receiver.hook(({ body, headers, event }) => {
    try {
      const texts = Object.entries(headers).map(([name, value]) => [name, `${value}`])
      new Webhook(known).verify(body, Object.fromEntries(texts))
    } catch (error) {
      if (error instanceof WebhookVerificationError) return 500
      throw error
    }
    accepted.push(event().value)
    return 204
  })
  ok(hook.url.startsWith('https:'))
  const fields = { Name: 'crm', Topic: 'paid', URL: hook.url, Secret: `${secret}` }
  await fill(page, 'Create a webhook', { ...fields, Attempts: 'many' })
  await press(page, 'Create')
  await shown(page, /^Attempts must be .* the word unlimited$/)
  await fieldOf(page, 'Attempts').fill('')
  await press(page, 'Create')
  await closed(page)
  await broker.subscriptions.change('crm', { retryDelaysMs: [3_600_000] })
  await broker.produce('paid', [{ value: 'first' }])
  await page.goto(`${broker.consoleUrl}/#/webhooks`)
  await rowOf(page, 'failing')
    .getByText(/\d\d:\d\d UTC/)
    .waitFor()
  await picture(page, 'webhooks-failing')
  await page.getByRole('link', { name: 'crm' }).click()
  await shown(page, 'ottla subscription retry crm')
  await picture(page, 'webhook-failing')
  known = `${secret}`
  await confirm(page, 'Try now')
  await stateIs(page, 'active')
  deepEqual([accepted, hook.requests.length], [['first'], 2])
  await fill(page, 'Edit', { Concurrency: '3' })
  await broker.subscriptions.change('crm', { concurrency: 77 })
  await page.getByRole('definition').getByText('77', { exact: true }).waitFor()
  await press(page, 'Save')
  await shown(page, STALE)
})

await scene('a connector is typed as properties', 'connectors', async (page) => {
  await shown(page, 'There are no connectors yet.')
  equal(await page.getByText('--with').count(), 0)
  const properties = (size: string) =>
    Object.entries({ ...fileSink(folder), 'flush.size': size })
      .map((pair) => pair.join('='))
      .join('\n')
  const edit = async (own: Page, size: string) => {
    await fill(own, 'Edit')
    await until(
      'the config is there',
      async () => (await fieldOf(own, 'Config').inputValue()) || undefined,
    )
    await fieldOf(own, 'Config').fill(properties(size))
  }
  await fill(page, 'Create a connector', { Name: 'lake', Config: properties('1') })
  await press(page, 'Create')
  await closed(page)
  await edit(page, '3')
  await open('connectors/lake', async (other) => {
    await edit(other, '2')
    await press(other, 'Save')
    await closed(other)
  })
  await press(page, 'Save')
  await shown(page, STALE)
  await fetch(`${broker.connectUrl}/connectors/lake`, { method: 'DELETE' })
  for (let loads = 0; loads < 2; loads++) await page.waitForResponse('**/api/connectors')
  equal(await fieldOf(page, 'Config').inputValue(), properties('3'))
})

await scene('Escape asks, and a known schema is named by its version', 'schemas', async (page) => {
  await shown(page, 'The cluster has no schemas yet.')
  equal(await page.getByText('--with').count(), 0)
  await fill(page, 'Register a schema')
  await page.keyboard.press('Escape')
  await closed(page)
  await fill(page, 'Register a schema', { Subject: 'total', References: 'a=b', Schema: '"int"' })
  for (let presses = 0; presses < 5; presses++) await page.keyboard.press('Escape')
  await shown(page, 'Discard what you have typed?')
  await picture(page, 'discard')
  await page.keyboard.press('Enter')
  await page.locator('textarea:focus').waitFor()
  await press(page, 'Register')
  await shown(page, 'A reference must be NAME=SUBJECT:VERSION')
  await fieldOf(page, 'References').fill('')
  await press(page, 'Register')
  for (const [Schema, notice] of [
    ['"long"', 'registered as version 2 of total'],
    ['"int"', 'This is version 1 of total, so nothing is registered.'],
  ] as const) {
    await closed(page)
    await fill(page, 'New version', { Schema })
    await press(page, 'Register')
    await shown(page, notice)
  }
  await fill(page, 'New version', { Schema: '"double"' })
  await page.keyboard.press('Escape')
  await press(page, 'Discard')
  await closed(page)
  await fill(page, 'Set compatibility')
  const data = { compatibility: 'FULL' }
  await page.request.post(`${broker.consoleUrl}/api/schemas/total`, { data })
  await press(page, 'Save')
  await shown(page, STALE)
})

await scene(
  'a setting is checked before its confirmation',
  'topics/lines/settings',
  async (page) => {
    await fill(page, 'Change retention.ms', { Value: 'soon' })
    await press(page, 'Review')
    await page.getByRole('dialog').getByRole('alert').getByText('soon').waitFor()
    await picture(page, 'setting-refused')
    await fieldOf(page, 'Value').fill('3d')
    await press(page, 'Review')
    await shown(page, '259200000 (3 d)')
    const data = { settings: [{ name: 'retention.ms', value: '9d' }] }
    await page.request.post(`${broker.consoleUrl}/api/topics/lines/settings`, { data })
    await press(page, 'Change')
    await shown(page, STALE)
  },
)

await scene('a redrive that is stopped goes on where it was', 'topics/work.dead', async (page) => {
  const headers = { '__connect.errors.topic': 'work', '__connect.errors.partition': '0' }
  const values = Array.from({ length: 20_000 }, (_, at) => `${at}`)
  await broker.produce(
    'work.dead',
    values.map((value) => ({ value, headers: { ...headers, '__connect.errors.offset': value } })),
  )
  await fill(page, 'Redrive all')
  await press(page, 'Redrive 20,000 records')
  await shown(page, /^Sent [1-9][\d,]+ of 20,000/)
  await press(page, 'Cancel')
  await shown(page, 'The next redrive goes on from there.')
  await fill(page, 'Redrive all')
  await shown(page, 'Sent back before, and not sent again')
  await picture(page, 'redrive-again')
  await page.getByRole('button', { name: /^Redrive [\d,]+ records$/ }).click()
  await page.getByRole('dialog').waitFor({ state: 'detached', timeout: 120_000 })
  const arrived = await until('all have arrived', async () => {
    const records = await broker.records('work')
    return records.length >= values.length ? records : undefined
  })
  deepEqual(
    arrived.map((record) => record.text()),
    values,
  )
})

await close()
await receiver.close()
rmSync(folder, { recursive: true })
