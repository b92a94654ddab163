import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { root } from '../repository/sources.ts'

const { engines, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const [major = 0, minor = 0] = /(\d+)\.(\d+)/.exec(engines.node)!.slice(1).map(Number)
const refusalOf = (node: string) =>
  `Ottla needs Node ${major}.${minor} or later, but this is Node ${node}.\n`

/** Runs Node, which reports these versions as its own. */
function runAs(versions: object, ...words: string[]) {
  const code = `Object.defineProperty(process, 'versions', { value: ${JSON.stringify(versions)} })`
  const options = { cwd: root, encoding: 'utf8' } as const
  return spawnSync(process.execPath, [`--import=data:text/javascript,${code}`, ...words], options)
}

it.each([`${major - 1}.99.0`, `${major}.${minor - 1}.9`])('the command refuses Node %s', (node) => {
  const { status, stderr } = runAs({ node }, 'scripts/entries/main.js', 'version')
  expect([status, stderr]).toEqual([1, refusalOf(node)])
})

it.each([
  { node: `${major}.${minor}.0` },
  { node: `${major + 1}.0.0` },
  { node: `${major}.0.0`, bun: '1.5.0' },
  { node: `${major}.0.0`, deno: '2.9.11' },
])('the command runs on %j', (versions) => {
  const { status, stderr } = runAs(versions, 'scripts/entries/main.js', 'version')
  expect([status, stderr]).toEqual([0, ''])
})

const entries = Object.keys(exports).filter((entry) => !entry.endsWith('.json'))

it.each(entries)('the entry %s refuses an older Node', (entry) => {
  const { status, stderr } = runAs({ node: '22.24.0' }, '-e', `import('ottla${entry.slice(1)}')`)
  expect([status, stderr]).toEqual([1, expect.stringContaining(`Error: ${refusalOf('22.24.0')}`)])
})
