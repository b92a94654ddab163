import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { CHECKSUM_FILE, checksumOfModule } from '../../scripts/maven-module.ts'

it('the jar of the Maven module is built from its present sources', () => {
  const remedy = 'run: node scripts/maven-module.ts'
  expect(readFileSync(CHECKSUM_FILE, 'utf8'), remedy).toBe(checksumOfModule())
})
