// The kinds of programs that suites run, and what many of them need.
import { delimiter, join } from 'node:path'
import { sourcesBelow } from '../../test/repository/sources.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { postgresProgram } from '../servers/postgres.ts'
import { target } from '../servers/server.ts'
import { seedOfCommit } from './checkout.ts'
import type { Program } from './suite.ts'
import { testGroupOf } from './test-groups.ts'
import {
  clientJars,
  compatFolder,
  kafkaTests,
  kafkaVersion,
  npm12,
  python,
  requireProgram,
  SHORT_LIVED_JVM,
  ToolchainMissing,
} from './toolchains.ts'

export const tool = (name: string) => () => requireProgram(name)
export const java = tool('java')
export const javaClients = () => clientJars(kafkaVersion)
export const postgres = () => postgresProgram('postgres')

export function ottla(): void {
  if (target() !== 'ottla') throw new ToolchainMissing('it is about what only Ottla has')
}

export function root(): void {
  if (process.getuid?.() !== 0) throw new ToolchainMissing('it needs root')
}

export const withWords =
  (...words: string[]) =>
  (program: Program): Program => ({ ...program, parameters: [...program.parameters, ...words] })

export const withVariables =
  (variables: Program['environment']) =>
  (program: Program): Program => ({
    ...program,
    environment: { ...program.environment, ...variables },
  })

export function typescript(path: string, ...words: string[]): Program {
  return {
    command: process.execPath,
    parameters: [join(compatFolder, path), ...words],
  }
}

export const SHORT_LIVED = ['-Xmx512m', ...SHORT_LIVED_JVM]

export function javaProgram(classPath: string, main: string): Program {
  return { command: java(), parameters: [...SHORT_LIVED, '-cp', classPath, main] }
}

export function pythonProgram(name: string): Program {
  const script = join(compatFolder, 'python', `${name.replace('-', '_')}_checks.py`)
  return { command: python(), parameters: ['-u', script] }
}

export function kafkajsTests(): Program {
  return {
    command: process.execPath,
    parameters: [
      join(compatFolder, '../node_modules/vitest/vitest.mjs'),
      'run',
      `--config=${join(compatFolder, 'vitest.config.ts')}`,
      `--reporter=${join(compatFolder, 'runner/vitest-reporter.ts')}`,
    ],
    environment: { NO_COLOR: '1' },
  }
}

export function kafkaTestsOf(subject: 'requests' | 'tools'): Program {
  const main = 'org.apache.kafka.common.test.junit.KafkaTests'
  const properties = [`-Dottla.main=${ottlaMain}`, `-Dtools=${subject === 'tools'}`]
  return {
    command: java(),
    parameters: ['-Xmx768m', ...SHORT_LIVED_JVM, ...properties, '-cp', kafkaTests(), main],
  }
}

/** Such a program has only loopback, and leaves no process and no mount behind. */
export function inNamespaces({ command, parameters }: Program): Program {
  const namespaces = ['--net', '--pid', '--mount-proc', '--kill-child']
  return { command: requireProgram('unshare'), parameters: [...namespaces, command, ...parameters] }
}

/** Checks of `test/` use the checkout, and their brokers would read a variable that is meant for Kafka. */
const UNSET = { OTTLA_MAIN: undefined, KAFKA_JVM_PERFORMANCE_OPTS: undefined }

export function npmTest(script: string, ...words: string[]): Program {
  const reporters = ['default', join(compatFolder, 'runner/tests-reporter.ts')].map(
    (each) => `--reporter=${each}`,
  )
  return {
    command: 'npm',
    parameters: ['run', '--silent', script, '--', ...reporters, ...words],
    environment: UNSET,
  }
}

export function testsOf(group: string, sources = sourcesBelow('test')): Program {
  const files = sources
    .map(({ path }) => path)
    .filter((path) => path.endsWith('.test.ts') && testGroupOf(path) === group)
  return npmTest('test:any', '--mode=slow,system', ...files)
}

/** Each command of the shell is a check. */
export function commands(title: string, ...lines: string[]): Program {
  return { ...typescript('runner/shell-checks.ts', title, ...lines), environment: UNSET }
}

/** Runs once from seed 1, and once from a seed that follows from the commit. */
export function simulationOf(options: string): Program {
  const seeds = [1, seedOfCommit()]
  const lines = seeds.map((seed) => `node test/sim/run.ts ${options} --from ${seed}`)
  return commands(`seeds from ${seeds.join(' and ')}`, ...lines)
}

export const FROM_GIT = `folder=$(mktemp -d) && trap 'rm -rf "$folder"' EXIT &&
  compat-tests/install git "$folder" &&
  OTTLA_MAIN=$folder/node_modules/ottla/dist/main.js compat-tests/run --strict confluent`

/** Makes a program, and all that it starts, use npm 12. */
export const withNpm12 = (program: Program): Program => ({
  ...program,
  environment: { ...program.environment, PATH: `${npm12()}${delimiter}${process.env['PATH']}` },
})
