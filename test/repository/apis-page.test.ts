import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { apisPage } from '../../scripts/apis-page.ts'
import { root } from './sources.ts'

it('docs/reference/apis.md matches the table of APIs (npm run docs)', () => {
  expect(readFileSync(join(root, 'docs/reference/apis.md'), 'utf8')).toBe(apisPage())
})
