import { join } from 'node:path'
import { type Page, chromium as playwright } from 'playwright-core'
import { beforeAll, expect, it } from 'vitest'
import { chromium } from '../../../compat-tests/runner/toolchains.ts'
import { installDocTools } from '../../../scripts/doc-tools.ts'
import { pages } from '../../docs/files.ts'
import { codeBlocks, readPage } from '../../docs/markdown.ts'

const diagrams = pages.flatMap((page) =>
  codeBlocks(readPage(page))
    .filter(({ language }) => language === 'mermaid')
    .map(({ lines }, index) => [index + 1, page, lines.join('\n')] as const),
)
let tab: Page

beforeAll(async () => {
  const path = join(installDocTools(), 'node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js')
  const browser = await playwright.launch({ executablePath: chromium(), args: ['--no-sandbox'] })
  tab = await browser.newPage()
  await tab.addScriptTag({ path })
  return () => browser.close()
}, 600_000)

const render = (text: string) =>
  tab.evaluate(`mermaid.render('diagram', ${JSON.stringify(text)}).then(({ svg }) => svg)`)

it.each(diagrams)('diagram %i of %s renders in Chromium', async (_number, _page, text) => {
  expect(await render(text)).toMatch(/^<svg /)
})

it('this check finds diagrams, and fails for a broken one', async () => {
  expect(diagrams).not.toEqual([])
  await expect(render('flowchart LR\n  a --> [')).rejects.toThrow('Parse error')
})
