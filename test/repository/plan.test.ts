import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { readCommitted } from '../../compat-tests/runner/checkout.ts'
import { BUDGET_SECONDS, describePlan, planOf } from '../../compat-tests/runner/plan.ts'
import type { Recorded } from '../../compat-tests/runner/results.ts'

/** `share` is the part of the budget that the suite took. */
function pass(commit: string, share: number): Recorded {
  return { client: '', passed: 1, failed: 0, seconds: share * BUDGET_SECONDS, commit }
}

/** The history has the commits `old` and `new`, and `files` have changed after both. */
function plan(suites: Record<string, Recorded | undefined>, files: string[] = [], head = 'a') {
  const changes = new Map([
    ['old', { commits: 9, files }],
    ['new', { commits: 1, files }],
  ])
  const results = JSON.parse(JSON.stringify(suites))
  return planOf({ head, names: Object.keys(suites), results, changes })
}

const chosen = (...given: Parameters<typeof plan>) => plan(...given).chosen.map(({ name }) => name)

it('takes suites whose files have changed, then the oldest, within the budget', () => {
  const suites = {
    kafkajs: pass('old', 0.1),
    'tests-sql': pass('new', 0.5),
    'tests-mqtt': pass('new', 0.5),
    'tests-log': pass('old', 0.5),
  }
  expect(chosen(suites, ['src/gateways/mqtt/a.ts'])).toEqual(['tests-mqtt', 'tests-log'])
  expect(chosen(suites, ['test/slow/sql/a.test.ts'])).toEqual(['tests-sql', 'tests-log'])
})

it.each(['log/wal', 'replica', 'quorum'])('a change in %s always meets crashes', (folder) => {
  const suites = {
    'tests-log': undefined,
    'tests-enumeration': pass('old', 2),
    'sim-power-cuts': pass('new', 2),
  }
  const changed = [`src/broker/${folder}/a.ts`]
  expect(chosen(suites, changed)).toEqual(['tests-enumeration', 'sim-power-cuts'])
  expect(chosen(suites, ['src/cli/a.ts'])).toEqual(['tests-log'])
})

it('a suite that failed after more than the budget is left out', () => {
  expect(chosen({ 'tests-sql': { ...pass('new', 2), failed: 1 } })).toEqual([])
})

it.each([
  ['no record', undefined],
  ['a failure', { ...pass('new', 0), failed: 1 }],
  ['an unknown commit', pass('gone', 0.5)],
])(
  'a suite with %s follows those of the newest change, and precedes all others',
  (_what, result) => {
    const suites = { 'tests-log': pass('old', 1), 'tests-sql': result }
    expect(chosen(suites, ['src/broker/log/a.ts'])).toEqual(['tests-log'])
    expect(chosen(suites)).toEqual(['tests-sql'])
  },
)

it('only the commit decides between suites of one age', () => {
  const [a, b] = [{ 'tests-log': pass('old', 1) }, { 'tests-sql': pass('old', 1) }]
  const byCommit = (suites: Record<string, Recorded>) =>
    [...'abcdefgh'].flatMap((head) => chosen(suites, [], head))
  expect(byCommit({ ...a, ...b })).toEqual(byCommit({ ...b, ...a }))
  expect(new Set(byCommit({ ...a, ...b })).size).toBe(2)
})

it('counts the installation, and says what it leaves out', () => {
  const suites = { containers: pass('old', 1), avro: pass('old', 0.5), protoc: pass('new', 0.5) }
  expect(describePlan(plan(suites))).toMatch(
    /^== left out.*\n.* protoc .*\n== longer than the budget.*\n.* containers .*\n== chosen.*\n.* avro /,
  )
})

it('reads only what is committed, and only commits in the history', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-plan-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgSign=false']
  const options = { cwd: folder, encoding: 'utf8', stdio: 'pipe' } as const
  const git = (...words: string[]) =>
    execFileSync('git', [...settings.flatMap((each) => ['-c', each]), ...words], options).trim()
  const commit = (path: string, text = '') => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
    git('add', path)
    git('commit', '-m', path)
    return git('rev-parse', 'HEAD')
  }
  git('init')
  const [first, dropped] = [commit('a'), commit('dropped')]
  git('reset', '--hard', first)
  commit('b')
  const results = 'compat-tests/results.json'
  commit(results, JSON.stringify({ x: pass(first, 1), y: pass(dropped, 1) }))
  for (const path of ['a', results]) writeFileSync(join(folder, path), '{}')
  git('clone', '--depth=1', pathToFileURL(folder).href, 'shallow')

  const changesIn = (clone: string) => [...readCommitted([], clone).changes.values()]
  expect(changesIn(folder)).toEqual([{ commits: 2, files: ['b', results] }, undefined])
  expect(changesIn(join(folder, 'shallow'))).toEqual([undefined, undefined])
})
