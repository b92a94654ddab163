// The command line of the runner, and the suites that it chooses.
import { parseArgs } from 'node:util'
import { changedSince, readCommitted } from './checkout.ts'
import { describePlan, EVERY_RUN, planOf, suitesOfOwnChanges } from './plan.ts'
import { isGuarding, type Suite, TIERS } from './suite.ts'
import { suites } from './suites.ts'

const USAGE = `usage: compat-tests/run [OPTION...] [SUITE...]
Runs the suites that are named or chosen. Without any, it runs ${EVERY_RUN.join(', ')}.
  --own          chooses the own suites of the folders that have uncommitted changes, and the
                 suites of crashes and bad disks if they guard one
  --changed REV  chooses the suites that guard a file which differs from that revision of git
  --ci           chooses the suites that .ci/run has for this commit, and says why
  --all          chooses all suites
  --tier NAME    chooses ${TIERS.join(', ')}, and implies --resume
  --list         only shows the chosen suites, or all of them
  --prepare      only installs what the suites need, for runs without a network
  --serial       runs one suite at a time
  --strict       counts a suite that cannot run on this machine as failed
  --record       writes the results into results.json, README.md and docs/compatibility.md
  --resume       records too, leaves out what has passed on this code, and gives a failure a second try`

export function refuse(message: string): never {
  process.stderr.write(`${message}\n`)
  process.exit(2)
}

function parse(args: string[]) {
  const flag = { type: 'boolean', default: false } as const
  const options = {
    changed: { type: 'string' },
    tier: { type: 'string' },
    own: flag,
    ci: flag,
    all: flag,
    list: flag,
    prepare: flag,
    serial: flag,
    strict: flag,
    record: flag,
    resume: flag,
  } as const
  try {
    return parseArgs({ args, options, allowPositionals: true })
  } catch {
    return refuse(USAGE)
  }
}

function suitesOfCi(): string[] {
  const plan = planOf(readCommitted(suites))
  process.stderr.write(`${describePlan(plan)}\n`)
  return [...EVERY_RUN, ...plan.chosen.map(({ name }) => name)]
}

const WHOLE = suites.filter(({ partOf }) => partOf === undefined)
const namesOf = (some: readonly Suite[]) => some.map(({ name }) => name)
const guardsOf = (path: string) => namesOf(WHOLE.filter((suite) => isGuarding(suite, path)))

function suitesOfTier(name: string): string[] {
  if (!TIERS.some((tier) => tier === name)) refuse(`--tier takes ${TIERS.join(', ')}`)
  return namesOf(suites.filter(({ tier }) => tier === name))
}

function suitesThatGuardChanges(revision: string): string[] {
  const changed = changedSince(revision) ?? refuse(`git knows no commit ${revision}`)
  const unguarded = changed.filter(
    (path) => /^src\/.*\.tsx?$/.test(path) && guardsOf(path).length === 0,
  )
  for (const path of unguarded) process.stderr.write(`no suite guards ${path}: run its tests\n`)
  return changed.flatMap(guardsOf)
}

export function readChoice(args: string[]) {
  const { values: flags, positionals } = parse(args)
  const all = namesOf(suites)
  const unknown = positionals.filter((name) => !all.includes(name))
  if (unknown.length > 0) refuse(`no suite is called ${unknown.join(', ')}; --list shows them`)
  const choices = [
    ...positionals.map((name) => [name]),
    ...(flags.all ? [namesOf(WHOLE)] : []),
    ...(flags.tier === undefined ? [] : [suitesOfTier(flags.tier)]),
    ...(flags.own ? [suitesOfOwnChanges(suites, changedSince('HEAD') ?? [])] : []),
    ...(flags.ci ? [suitesOfCi()] : []),
    ...(flags.changed === undefined ? [] : [suitesThatGuardChanges(flags.changed)]),
  ]
  if (choices.length === 0) choices.push(flags.list ? all : [...EVERY_RUN])
  const names = new Set(choices.flat())
  return { flags, chosen: suites.filter(({ name }) => names.has(name)) }
}
