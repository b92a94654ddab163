import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runSuite } from '../../compat-tests/runner/run-suite.ts'
import { fillCores } from '../../compat-tests/runner/schedule.ts'
import { keepBuild } from '../../scripts/build-users.ts'
import { root } from './sources.ts'

/** Returns the largest groups that ran together. A suite is `[name, its cores, runs]`. */
async function groupsOf(cores, ...rows) {
  const records = Object.fromEntries(
    rows.map(([name, used]) => [name, { seconds: 100, cpuSeconds: used && used * 100 }]),
  )
  const running = new Set()
  const groups = []
  const suites = rows.map(([name, , runs]) => ({ name, runs }))
  await fillCores(suites, { cores, records }, async ({ name }) => {
    running.add(name)
    await setImmediate()
    groups.push([...running].join(''))
    running.delete(name)
  })
  return groups
}

it('fills the cores by the recorded CPU time', async () => {
  expect(await groupsOf(2, ['a', 0.1], ['b', 0.1], ['c', 0.1], ['d', 0.1])).toContain('abc')
  expect(await groupsOf(2, ['a', 1.9], ['b', 1.9], ['c', 0.1])).toEqual(['ac', 'cb', 'b'])
  expect(await groupsOf(2, ['a'], ['b'], ['c'])).toEqual(['ab', 'bc', 'c'])
  expect(await groupsOf(0, ['a', 0.1], ['b', 0.1])).toEqual(['a', 'b'])
})

it('runs a suite alone, or beside none that has fixed ports too', async () => {
  const fixed = 'on fixed ports'
  const rows = [
    ['a', 0.1, 'alone'],
    ['b', 0.1, fixed],
    ['c', 0.1, fixed],
    ['d', 0.1],
  ]
  expect(await groupsOf(8, ...rows)).toEqual(['bd', 'dc', 'c', 'a'])
})

it.runIf(process.platform !== 'win32')('counts the CPU time of what a suite starts', async () => {
  const spin = 'while (process.cpuUsage().user < 600_000);'
  const line = JSON.stringify({ area: 'admin', test: 'spins', passed: true })
  const parameters = ['-c', `"$0" -e '${spin}'; echo '${line}'`, process.execPath]
  const result = await runSuite({ name: 'spinning' }, { command: 'sh', parameters })
  expect(result.tests).toEqual([JSON.parse(line)])
  expect(result.cpuSeconds).toBeGreaterThan(0)
})

it('no build replaces the dist/ that another process uses', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-build-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const module = pathToFileURL(join(root, 'scripts/build-users.ts')).href
  const program = `(await import('${module}')).claimBuild(process.argv[1]); console.log('built')`
  const build = (env) =>
    spawnSync(process.execPath, ['--input-type=module', '-e', program, folder], {
      cwd: root,
      env,
      encoding: 'utf8',
    })
  const ofAnotherRun = { ...process.env }
  expect(build(ofAnotherRun)).toMatchObject({ status: 0, stdout: 'built\n' })

  vi.stubEnv('OTTLA_KEPT_BUILD', '')
  onTestFinished(() => void vi.unstubAllEnvs())
  keepBuild(folder)
  expect(build(process.env)).toMatchObject({ status: 0, stdout: '' })
  const refused = build(ofAnotherRun)
  expect(refused).toMatchObject({ status: 1, stdout: '' })
  expect(refused.stderr).toContain(`process ${process.pid} uses it`)
})
