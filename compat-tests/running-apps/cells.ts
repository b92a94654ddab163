// The table of this suite: a row for each client, and a column for each situation of a test.
import { join } from 'node:path'
import {
  clientJars,
  goProgram,
  kafkaVersion,
  platformaticModules,
  SHORT_LIVED_JVM,
} from '../runner/toolchains.ts'
import { pytestPython, sparkJars } from './toolchain.ts'

/** The tests of each column in test_isolation.py. Each selection has the wrong application. */
export const TESTS = {
  defaults: 'leak or wrong or free',
  'a seek': 'first_mail or wrong',
  'assigned partitions': 'first_mail or wrong',
  'a handler that throws': 'throws or wrong',
  'a test that only writes': 'only_writes or wrong',
  'parallel workers': 'first_mail or wrong',
}

interface Row {
  readonly command: readonly string[]
  /** How it consumes by default, and then in other usual ways. */
  readonly modes: readonly string[]
  /** False if the client cannot read without a group. */
  readonly assigns?: false
  readonly variables?: Readonly<Record<string, string>>
  /** The options that the guide has for what a broker cannot know. A failure must name them. */
  readonly toWait?: object
  /** The options for `clearRecords` after a handler has thrown on purpose. */
  readonly afterFailure?: object
}

const own = (name: string) => join(import.meta.dirname, name)
const java = (jars: string) => ['java', ...SHORT_LIVED_JVM, '-cp', join(jars, '*')]

function clients(): Record<string, Row> {
  const python = (client: string) => [pytestPython(), own('billing.py'), client]
  const [go, modules] = [goProgram('billing'), platformaticModules()]
  return {
    kafkajs: {
      command: [process.execPath, own('billing.js'), 'kafkajs'],
      modes: ['group'],
      assigns: false,
      afterFailure: { ignore: ['billing'] },
    },
    '@platformatic/kafka': {
      command: [process.execPath, own('billing.js'), 'platformatic'],
      modes: ['group'],
      assigns: false,
      variables: { CLIENT_MODULES: modules },
    },
    'kafka-python': { command: python('kafka-python'), modes: ['group', 'none'] },
    aiokafka: { command: python('aiokafka'), modes: ['group', 'none'] },
    'confluent-kafka': { command: python('confluent-kafka'), modes: ['group'] },
    'franz-go': { command: [go, 'franz-go'], modes: ['group', 'none'] },
    sarama: { command: [go, 'sarama'], modes: ['group'], afterFailure: { waitForCommits: false } },
    'kafka-go': { command: [go, 'kafka-go'], modes: ['group'] },
    Java: {
      command: [...java(clientJars(kafkaVersion)), own('Billing.java')],
      modes: ['group', 'transactions'],
    },
  }
}

function spark(): Record<string, Row> {
  const opens = '--add-opens=java.base/sun.nio.ch=ALL-UNNAMED'
  const command = [...java(sparkJars()), opens, own('SparkBilling.java')]
  const variables = { SPARK_LOCAL_IP: '127.0.0.1' }
  return { Spark: { command, variables, modes: ['none'], toWait: { waitForFetch: false } } }
}

/** Installs what a part of the table needs, and returns its cells. */
export function cellsOf(part: string) {
  pytestPython()
  const columns = (Object.keys(TESTS) as (keyof typeof TESTS)[]).filter(
    (it) => part === 'spark' || (it === 'defaults') === (part === 'defaults'),
  )
  return Object.entries(part === 'spark' ? spark() : clients()).flatMap(([name, row]) =>
    columns.flatMap((column) => {
      const modes = {
        defaults: row.modes,
        'a seek': ['seek'],
        'assigned partitions': row.assigns === false ? [] : ['assigned'],
      }[column as string]
      return (modes ?? row.modes.slice(0, 1)).map((mode) => {
        const title = column === 'defaults' ? `${name} (${mode})` : name
        return { ...row, row: title, column, mode, command: [...row.command, mode] }
      })
    }),
  )
}
