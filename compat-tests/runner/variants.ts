// Suites that run the program of another suite: for a part of its checks, or on the newest Node.
import { delimiter, join } from 'node:path'
import type { Program, Suite } from './suite.ts'
import { newestTools, npmSetting } from './toolchains.ts'

type Change = (program: Program) => Program

const withWords =
  (...words: string[]): Change =>
  (program) => ({ ...program, parameters: [...program.parameters, ...words] })

const withVariables =
  (variables: Program['environment']): Change =>
  (program) => ({ ...program, environment: { ...program.environment, ...variables } })

export const onNode26: Change = (program) => {
  const folder = newestTools()
  const command = program.command === process.execPath ? join(folder, 'node') : program.command
  return withVariables({
    PATH: `${folder}${delimiter}${process.env['PATH']}`,
    // npm looks for the settings of the machine beside the Node that runs it.
    npm_config_globalconfig: npmSetting('globalconfig'),
  })({ ...program, command })
}

const REQUEST_TESTS = ['JoinGroup', 'SyncGroup', 'OffsetCommit', 'TxnOffsetCommit'].map(
  (name) => `kafka.server.${name}RequestTest`,
)
const TOOL_TESTS = [
  'DeleteRecordsCommand',
  'LogDirsCommand',
  'consumer.group.DeleteConsumerGroups',
].map((name) => `org.apache.kafka.tools.${name}Test`)
const ONE_RELEASE = withVariables({ OTTLA_TEST_RELEASE: 'kafka-4.4', OTTLA_TEST_RUNS: '3' })
const WITH_NPM = '^npm: (.* in Node|Jest with node|the README|Vitest with \\w+ and node)'

const VARIANTS: readonly (readonly [name: string, of: string, what: string, ...Change[]])[] = [
  [
    'containers-part',
    'containers',
    'codecs, OttlaContainer, init files and the secured Compose file',
    withWords('--part'),
  ],
  ['kafka-tests-part', 'kafka-tests', 'joins and commits', withWords(...REQUEST_TESTS)],
  ['kafka-tests-tools-part', 'kafka-tests-tools', 'three commands', withWords(...TOOL_TESTS)],
  ['like-part', 'like', 'Kafka 4.4 with three seeds', ONE_RELEASE],
  ['runtimes-part', 'runtimes', 'npm and Node', withWords(WITH_NPM)],
  ['spring-part', 'spring', "the guide's Maven build", withWords('--part')],
  [
    'tests-options-part',
    'tests-options',
    'ottla serve and startBroker',
    withWords('-t', '^(ottla serve|startBroker) takes|^has a probe'),
  ],
  [
    'from-git-global',
    'runtimes',
    'npm install --global from git',
    withWords('^from git: npm.*--global'),
  ],
  ['from-git-node26', 'runtimes', 'npm 12 from git', withWords('^from git: npm'), onNode26],
  ['runtimes-node26', 'runtimes', 'Node 26, npm 12 and Vitest 5', withWords(WITH_NPM), onNode26],
  ['kafkajs-node26', 'kafkajs', 'on Node 26', onNode26],
  ['codecs-node26', 'codecs', 'on Node 26', onNode26],
]

export function variantsOf(suites: readonly Suite[]): Suite[] {
  return VARIANTS.map(([name, of, what, ...changes]) => {
    const suite = suites.find((each) => each.name === of)!
    const prepare = () => changes.reduce((program, change) => change(program), suite.prepare())
    return { ...suite, name, what: `of the suite ${of}: ${what}`, prepare }
  })
}
