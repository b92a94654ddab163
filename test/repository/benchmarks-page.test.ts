import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { benchmarkFiles } from '../../scripts/benchmarks-page.ts'
import { root } from './sources.ts'

it('the benchmarks, their chart and the sizing table match the recorded results (npm run docs)', () => {
  for (const [name, text] of Object.entries(benchmarkFiles())) {
    expect(readFileSync(join(root, 'docs', name), 'utf8')).toBe(text)
  }
})
