// The long checks that need no stock client. As suites, they are chosen and recorded like the others.
import { join } from 'node:path'
import { sourcesBelow } from '../../test/repository/sources.ts'
import { lastReleaseMain } from '../last-release/checkout.ts'
import { headCommit } from './checkout.ts'
import type { Suite } from './suite.ts'
import { TEST_GROUPS, testGroupOf } from './test-groups.ts'
import { compatFolder, node24 } from './toolchains.ts'
import { onNode26 } from './variants.ts'

const COMMON = { limitMs: 15 * 60_000, ownBroker: true }
/** These checks use the checkout, and their brokers would read a variable that is meant for Kafka. */
const UNSET = { OTTLA_MAIN: undefined, KAFKA_JVM_PERFORMANCE_OPTS: undefined }
const REPORTERS = ['default', join(compatFolder, 'runner/tests-reporter.ts')].map(
  (each) => `--reporter=${each}`,
)

const seedOfCommit = () => Number.parseInt(headCommit().slice(0, 7), 16)

/** Returns the arguments with which npm runs a group of tests. */
export function parametersOf(group: string, sources = sourcesBelow('test')): string[] {
  const files = sources
    .map(({ path }) => path)
    .filter((path) => path.endsWith('.test.ts') && testGroupOf(path) === group)
  return ['run', '--silent', 'test:any', '--', '--mode=slow,system', ...REPORTERS, ...files]
}

function tests(name: string, starts: readonly string[]): Suite {
  const paths = starts.map((start) => `test/${start}*`).join(', ')
  return {
    name,
    what: `the slow and system tests in ${paths} that no other suite has`,
    ...COMMON,
    prepare() {
      const seed = name === 'tests-enumeration' && { OTTLA_TEST_SEED: String(seedOfCommit()) }
      const former = name === 'tests-secured-years' && { OTTLA_FORMER_MAIN: lastReleaseMain() }
      return {
        command: 'npm',
        parameters: parametersOf(name),
        environment: { ...UNSET, ...seed, ...former },
      }
    },
  }
}

/** `words` returns the arguments of `shell-checks.ts`. */
function commands(name: string, what: string, words: () => string[]): Suite {
  const program = ['--import', 'tsx', join(compatFolder, 'runner/shell-checks.ts')]
  return {
    name,
    what,
    ...COMMON,
    prepare: () => ({
      command: process.execPath,
      parameters: [...program, ...words()],
      environment: UNSET,
    }),
  }
}

/** Runs once from seed 1, and once from a seed that follows from the commit. */
function simulation(name: string, what: string, options: string): Suite {
  const suite = commands(`sim-${name}`, `the simulation of ${what}`, () => [
    `seeds from 1 and ${seedOfCommit()}`,
    ...[1, seedOfCommit()].map((seed) => `npx tsx test/sim/run.ts ${options} --from ${seed}`),
  ])
  return { ...suite, lane: 'busy' }
}

const FROM_GIT = `folder=$(mktemp -d) && trap 'rm -rf "$folder"' EXIT &&
  compat-tests/install git "$folder" &&
  OTTLA_MAIN=$folder/node_modules/ottla/dist/main.js compat-tests/run --strict confluent`

export const testSuites: readonly Suite[] = [
  ...Object.entries(TEST_GROUPS).map(([name, starts]) => tests(name, starts)),
  {
    name: 'npm-test-node26',
    what: 'npm test with Node 26 and npm 12',
    ...COMMON,
    prepare: () =>
      onNode26({ command: 'npm', parameters: ['test', '--', ...REPORTERS], environment: UNSET }),
  },
  {
    name: 'sockets-node24',
    what: 'the contract of sockets on Node 24',
    ...COMMON,
    prepare: () => ({
      command: node24().node,
      parameters: [
        join(compatFolder, '../node_modules/vitest/vitest.mjs'),
        ...['run', '--config', 'test/vitest.config.ts', ...REPORTERS, 'socket-contract'],
      ],
      environment: { ...UNSET, OTTLA_TEST_SEED: String(seedOfCommit()), OTTLA_TEST_RUNS: '100' },
    }),
  },
  simulation('broker', 'one broker', '--seeds 8 --duration 6000'),
  simulation('cluster', 'a cluster', '--cluster --seeds 8 --duration 6000'),
  simulation('power-cuts', 'power cuts', '--cluster --crashes --seeds 3 --duration 4000'),
  simulation('damage', 'damage', '--cluster --damage --tiered --seeds 2 --duration 6000'),
  simulation(
    'blackouts',
    'a bad disk in a power cut',
    '--cluster --blackouts --seeds 8 --duration 2000',
  ),
  simulation('restores', 'old copies and late nodes', '--restores --seeds 12'),
  simulation('services', 'services', '--services --seeds 5'),
  simulation(
    'appends',
    'conditional appends',
    '--cluster --counters --crashes --upkeep --seeds 2 --duration 4000',
  ),
  commands('disk-kill', 'kill -9 on real files', () => [
    'real files',
    'npx tsx test/disk/run.ts kill --seconds 30',
  ]),
  commands('disk-full', 'a volume that fills up (needs root)', () => [
    'a small volume',
    'npx tsx test/disk/run.ts full',
  ]),
  commands('small-container', 'loads on a node with 256 MiB', () => [
    'a watched process',
    'npx tsx bench/small-container.ts --short',
  ]),
  commands('from-git', 'the package, installed from a git URL', () => ['npm', FROM_GIT]),
  commands('go-vet', 'the linter on the programs in Go', () => ['go vet', '.ci/lint go']),
]
