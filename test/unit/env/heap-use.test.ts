import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'

const MODULE = new URL('../../../src/env/node/memory/heap-use.ts', import.meta.url)

/** Fills a heap of 64 MiB with 100. Without a container, only a flag makes a heap that small. */
function fillHeap(isFlagSeen: boolean) {
  const script = `
    const { heapUse, oldSpaceLimit, raiseOldSpaceLimit } = await import('${MODULE}')
    oldSpaceLimit()
    if (!${isFlagSeen}) process.execArgv = []
    raiseOldSpaceLimit(200 * 2 ** 20)
    console.log(oldSpaceLimit() >> 20)
    for (const all = []; heapUse().used < 100 * 2 ** 20; ) all.push(Array(1e4).fill(0.5))
    console.log('alive')`
  const flags = ['--max-old-space-size=64', '--max-semi-space-size=1', '--input-type=module']
  return spawnSync(process.execPath, [...flags, '-e', script], { encoding: 'utf8' }).stdout
}

it.runIf(process.platform === 'linux')(
  'the heap grows beyond the limit that Node chose, unless a flag sets it',
  () => {
    expect([fillHeap(false), fillHeap(true)]).toEqual(['200\nalive\n', '64\n'])
  },
)
