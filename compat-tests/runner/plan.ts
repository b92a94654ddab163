// Which suites a run of `.ci/run` has. The plan depends on nothing but what is committed.
import { createHash } from 'node:crypto'
import { isGuarding } from './guards.ts'
import type { Recorded } from './results.ts'

/** kafkajs, librdkafka and Java. These also run if `compat-tests/run` is given no choice. */
export const EVERY_RUN: readonly string[] = ['kafkajs', 'confluent', 'java-4.4.0']
/** These run whenever a file that they guard has changed, whatever the budget says. */
export const ON_EVERY_CHANGE: readonly string[] = ['tests-enumeration', 'sim-power-cuts']

/** For the sum of all suites but those of every run. */
export const BUDGET_SECONDS = 600
/** The least that is set aside for a suite that has no recorded pass. */
const UNMEASURED_SECONDS = 200
/**
 * What is set aside for downloads and builds on a new machine, which the recorded seconds leave
 * out. The first row that matches the name of a suite counts.
 */
const INSTALLATION_SECONDS: readonly (readonly [RegExp, number])[] = [
  [/^(tests|sim|disk)-/, 0],
  [/^containers-(go|rust)$/, 540],
  [/^containers/, 400],
  [/^(go-vet|redelivery|confluent-rust|node-apps|spring)$/, 270],
  [/-go$|^(sarama|chaos|manual)$/, 150],
  [/^/, 45],
]

/** What has been committed after some commit. */
export interface Changes {
  readonly commits: number
  readonly files: readonly string[]
}

export interface Committed {
  readonly head: string
  readonly names: readonly string[]
  readonly results: Readonly<Record<string, Recorded>>
  /** By recorded commit. One that is not in the history of `head` has none. */
  readonly changes: ReadonlyMap<string, Changes | undefined>
}

interface Candidate {
  readonly name: string
  readonly seconds: number
  /** Also true if nobody can tell. */
  readonly hasChanged: boolean
  readonly age: number
  readonly reason: string
}

export interface Plan {
  /** Without the suites of every run. */
  readonly chosen: readonly Candidate[]
  readonly leftOut: readonly Candidate[]
  /** These are left out of every plan. */
  readonly tooLong: readonly Candidate[]
}

function candidateOf(name: string, { results, changes }: Committed): Candidate {
  const result = results[name]
  const installation = INSTALLATION_SECONDS.find(([pattern]) => pattern.test(name))![1]
  const unknown = { name, hasChanged: true, age: Number.MAX_SAFE_INTEGER }
  if (result === undefined || result.failed > 0) {
    const seconds = installation + Math.max(UNMEASURED_SECONDS, result?.seconds ?? 0)
    return { ...unknown, seconds, reason: 'no pass is recorded' }
  }
  const seconds = installation + result.seconds
  const since = changes.get(result.commit)
  if (since === undefined) {
    return { ...unknown, seconds, reason: `${result.commit} is not in this clone's history` }
  }
  const changed = since.files.find((path) => isGuarding(name, path))
  const reason = `${changed ?? 'no guarded file'} has changed in ${since.commits} commits`
  return { name, seconds, hasChanged: changed !== undefined, age: since.commits, reason }
}

/**
 * Takes the suites whose files have changed, then the others, and of each the oldest first. What has
 * changed since the newest record goes first, or suites that earlier runs left out would displace it.
 */
export function planOf(committed: Committed): Plan {
  const known = [...committed.changes.values()].flatMap((changes) => changes ?? [])
  const { files = [] } = known.sort((a, b) => a.commits - b.commits)[0] ?? {}
  const ofNewest = new Set(
    committed.names.filter((it) => files.some((path) => isGuarding(it, path))),
  )
  const isRequired = ({ name, hasChanged }: Candidate) =>
    hasChanged && ON_EVERY_CHANGE.includes(name)
  // Each commit has another order for suites of one age, so that none of them is always last.
  const hashOf = ({ name }: Candidate) =>
    createHash('sha256').update(`${committed.head} ${name}`).digest().readUInt32BE()
  const ranked = committed.names
    .filter((name) => !EVERY_RUN.includes(name))
    .map((name) => candidateOf(name, committed))
    .sort(
      (a, b) =>
        Number(isRequired(b)) - Number(isRequired(a)) ||
        Number(ofNewest.has(b.name)) - Number(ofNewest.has(a.name)) ||
        Number(b.hasChanged) - Number(a.hasChanged) ||
        b.age - a.age ||
        hashOf(a) - hashOf(b),
    )
  const plan: Record<keyof Plan, Candidate[]> = { chosen: [], leftOut: [], tooLong: [] }
  let leftSeconds = BUDGET_SECONDS
  for (const suite of ranked) {
    if (isRequired(suite) || suite.seconds <= leftSeconds) {
      plan.chosen.push(suite)
      leftSeconds -= suite.seconds
    } else if (suite.seconds > BUDGET_SECONDS) plan.tooLong.push(suite)
    else plan.leftOut.push(suite)
  }
  return plan
}

export function describePlan({ chosen, leftOut, tooLong }: Plan): string {
  const section = (title: string, suites: readonly Candidate[]) => [
    `== ${title}: ${suites.length}`,
    ...suites.map(
      ({ name, seconds, reason }) =>
        `${String(seconds).padStart(5)} s  ${name.padEnd(22)} ${reason}`,
    ),
  ]
  return [
    ...section('left out, since the budget is used up', leftOut),
    ...section('longer than the budget, so run only by name or with --all', tooLong),
    ...section(`chosen for ${BUDGET_SECONDS} s, besides ${EVERY_RUN.join(', ')}`, chosen),
  ].join('\n')
}
