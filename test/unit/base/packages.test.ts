import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { requireOptionalPackage } from '../../../src/base/packages.ts'

it('does without a package that cannot be loaded, also in Jest, where errors are not instances of Error', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-optional-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const broken = join(folder, 'broken.cjs')
  writeFileSync(broken, `throw require('node:vm').runInNewContext('new Error("no binary")')`)
  expect(requireOptionalPackage(broken)).toBeUndefined()
  expect(requireOptionalPackage(join(folder, 'missing.cjs'))).toBeUndefined()
})
