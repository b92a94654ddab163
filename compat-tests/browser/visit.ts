import { equal } from 'node:assert/strict'
import type { Browser, Page } from 'playwright-core'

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
