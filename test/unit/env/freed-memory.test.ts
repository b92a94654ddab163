import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

const MIB = 1024 * 1024
const source = new URL('../../../src/env/node/memory/freed-memory.ts', import.meta.url)
const hasGlibc = process.report.getReport().header.glibcVersionRuntime !== undefined

// It has a process of its own, whose memory no other test changes.
const PROGRAM = `
  import { trimFreedMemory } from '${source}'
  let aMinuteLater
  globalThis.setInterval = (run) => {
    aMinuteLater = run
    return { unref() {} }
  }
  trimFreedMemory()
  let blocks = Array.from({ length: 3_200 }, () => Buffer.alloc(64 * 1024, 1))
  // These remain between the freed blocks, so that no heap can shrink at its end.
  blocks = blocks.filter((_, index) => index % 16 === 15)
  while (process.memoryUsage().arrayBuffers > 50 * ${MIB}) gc()
  const before = process.memoryUsage.rss()
  aMinuteLater()
  console.log(before - process.memoryUsage.rss(), blocks.every((block) => block.every(Boolean)))
`

test.runIf(hasGlibc)('memory that is free between blocks in use goes back to the kernel', () => {
  const flags = ['--expose-gc', '--input-type=module', '--eval', PROGRAM]
  const printed = execFileSync(process.execPath, flags, { encoding: 'utf8', timeout: 50_000 })
  const [returnedBytes, areIntact] = printed.trim().split(' ')
  expect(Number(returnedBytes)).toBeGreaterThan(150 * MIB)
  expect(areIntact).toBe('true')
})
