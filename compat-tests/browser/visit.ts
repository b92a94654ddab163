import { equal } from 'node:assert/strict'
import { type Browser, type Page, chromium as playwright } from 'playwright-core'
import { print } from '../runner/check.ts'
import { chromium } from '../runner/toolchains.ts'

/** Opens a page, and fails if its script does, or if its own policy blocks something. */
export async function visiting(
  browser: Browser,
  url: string,
  look: (page: Page) => Promise<void>,
  options: Parameters<Browser['newPage']>[0] = {},
): Promise<void> {
  const page = await browser.newPage(options)
  const errors: string[] = []
  page.on('pageerror', ({ message }) => errors.push(message))
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) errors.push(message.text())
  })
  try {
    await page.goto(url)
    await look(page)
    equal(errors.join('\n'), '')
  } finally {
    await page.close()
  }
}

export const rowOf = (page: Page, text: string) => page.getByRole('row').filter({ hasText: text })

/** Within the dialog, if one is open. */
export async function press(page: Page, name: string): Promise<void> {
  const dialog = page.getByRole('dialog')
  const scope = (await dialog.count()) > 0 ? dialog : page
  await scope.getByRole('button', { name, exact: true }).click()
}

export const fieldOf = (page: Page, label: string) =>
  page.getByRole('dialog').getByLabel(label, { exact: true })

/** Follows all tabs of the cluster and of the open topic. Each page must finish loading. */
export async function openEveryPage(
  page: Page,
  url: string,
  look?: (place: string) => Promise<void>,
): Promise<void> {
  await press(page, 'Other services')
  const links = await page.getByRole('navigation').getByRole('link').all()
  for (const place of await Promise.all(links.map((link) => link.getAttribute('href')))) {
    await page.goto(`${url}/#/nowhere`)
    await page.getByText('There is no page').waitFor()
    await page.goto(`${url}/${place}`)
    await page.getByRole('heading', { level: 1 }).waitFor()
    await page
      .getByText(/^(Loading|Reading|Checking) …$/)
      .first()
      .waitFor({ state: 'detached' })
    equal(await page.getByText(/NaN|undefined/).count(), 0, `${place}`)
    await look?.(`${place}`)
  }
}

/** Starts Chromium, and names it as the client of a suite. */
export async function launch(suite: string): Promise<Browser> {
  const browser = await playwright.launch({ executablePath: chromium(), args: ['--no-sandbox'] })
  print({ client: `${suite} in Chromium`, version: browser.version() })
  return browser
}
