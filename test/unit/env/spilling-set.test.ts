import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { SpillingSet } from '../../../src/env/node/disk/spilling-set.ts'
import { SeededRandom } from '../../sim/seeded-random.ts'

it('has the members of a Set, holds few at a time, and leaves no file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-test-'))
  vi.stubEnv('TMPDIR', folder)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  })
  const [set, model, random] = [new SpillingSet(250), new Set<string>(), new SeededRandom(1)]
  for (let step = 0; step < 200; step++) {
    const text = step === 9 ? 'é'.repeat(70_000) : `-\u2028\r${random.below(200)}`
    const isMember = step === 9 || random.below(4) > 0
    await set.set(text, isMember)
    model[isMember ? 'add' : 'delete'](text)
  }
  const parts: string[][] = []
  for await (const part of set.members()) parts.push(part)
  expect(parts.flat().sort()).toEqual([...model].sort())
  expect(Math.max(...parts.map((part) => part.length))).toBe(2)
  set.close()
  expect(readdirSync(folder)).toEqual([])
})
