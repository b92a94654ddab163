import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { cliPage } from '../../../scripts/cli-page.ts'

it('docs/reference/cli.md is current; `npm run docs` writes it', async () => {
  const page = readFileSync(new URL('../../../docs/reference/cli.md', import.meta.url), 'utf8')
  expect(page).toBe(await cliPage())
})
