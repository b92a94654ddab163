import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { getSystemErrorMap } from 'node:util'
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import type { Variables } from '../../config/environment.ts'
import { signalChild, startProgram } from '../../env/node/child-process.ts'
import { clientFacts } from '../../launch/client-facts.ts'
import { brokerVariables } from '../../launch/variables.ts'
import type { Program, RunCommand } from '../parse-serve.ts'
import { reportFailure } from './failure.ts'
import { type Nodes, startNodes } from './run-nodes.ts'
import { withBrokerVariables } from './run-variables.ts'
import { printVerdict } from './start-instruments.ts'

/** Shells add this to the number of the signal that ended a program. */
const EXIT_BY_SIGNAL = 128
/**
 * The exit codes of shells for programs that cannot be started. `git bisect run` stops at them, and
 * not at a failed test.
 */
const NOT_FOUND = 127
const NOT_RUNNABLE = 126
const USUAL_PORT = 9092
/** The names under which applications usually find a cluster or its registry. */
const ADDRESS =
  /(^|_)((KAFKA|OTTLA)_(BROKER(_LIST|_URL)?|URL|HOST|SERVER)|BOOTSTRAP_?SERVER|SCHEMA_REGISTRY_URL)S?$/

/**
 * Runs a program with a broker. Signals are passed on to the program, and the broker stops when the
 * program ends.
 */
export async function run(command: RunCommand): Promise<void> {
  const { options, nodeCount, addressNames, program } = command
  const note = (text: string) => {
    if (options.logLevel !== 'silent')
      process.stderr.write(`ottla: ${escapeControlsInLines(text)}\n`)
  }
  const variables = process.env
  const nodes =
    command.composeFiles.length > 0
      ? await (await import('./run-compose.ts')).startCompose(command, note)
      : await withBrokerVariables({ options, nodeCount, variables, note }, (configuration) =>
          startNodes(configuration, nodeCount, note),
        )
  const { broker, log, adminUrl, serviceUrls } = nodes.first
  const servers = nodes.bootstrapServers
  const given: Variables = {
    ...(adminUrl === undefined ? {} : { OTTLA_ADMIN_URL: adminUrl }),
    ...brokerVariables(servers, serviceUrls, clientFacts(broker.context.config), variables),
    ...Object.fromEntries(addressNames.map((name) => [name, servers])),
  }
  addressNotes(variables, given, servers).forEach(note)
  const failure = Promise.race(nodes.all.map((node) => node.broker.failed)).then((error) => {
    reportFailure(log.logger, error)
    return { code: 1, hasRun: false }
  })
  const env = { ...variables, ...given }
  const end = await Promise.race([runProgram(program, env, failure), failure])
  const hasHadClient = await nodes.hasHadClient()
  if (end.hasRun && !hasHadClient) unusedNotes(command, servers).forEach(note)
  const hasFailedCheck = end.hasRun && (await conclude(nodes, hasHadClient, end.code === 0))
  await nodes.stop()
  await Promise.all(nodes.all.map((node) => node.log.drain()))
  process.exit(end.code === 0 && hasFailedCheck ? 1 : end.code)
}

/** Prints the reports of chaos and the check for each cluster. Resolves to whether a check fails. */
async function conclude({ all }: Nodes, hasHadClient: boolean, hasPassed: boolean) {
  let hasFailed = false
  for (const ofCluster of new Set(await Promise.all(all.map((node) => node.toConclude())))) {
    // A Compose file may have several clusters, and a suite need not use each of them.
    if (ofCluster !== undefined && hasHadClient) ofCluster.hasHadOtherClient = true
    if (await printVerdict(ofCluster, hasPassed)) hasFailed = true
  }
  return hasFailed
}

/**
 * Returns notes that name the inherited address variables that are replaced, and those through
 * which the program could reach a real cluster. Values are not shown, since they may contain
 * passwords.
 */
function addressNotes(inherited: Variables, given: Variables, servers: string): string[] {
  const names = Object.keys(inherited).filter((name) => ADDRESS.test(name) && inherited[name])
  const replaced = names.filter((name) => given[name] === servers && inherited[name] !== servers)
  const port = servers.replace(/^[^,]*(:\d+)(,.*)?$/, '$1')
  const isOurs = (value = '') => value === servers || value === `localhost${port}`
  const elsewhere = names.filter((name) => !(name in given) && !isOurs(inherited[name]))
  const notes = [
    [replaced, `the program gets ${servers} in place of your`],
    [elsewhere, 'warning: the program may reach other servers through'],
  ] as const
  return notes.flatMap(([some, text]) =>
    some.length === 0 ? [] : `${text} ${some.sort().join(', ')}`,
  )
}

/** Returns notes for a suite that has skipped its tests, or has looked for Kafka elsewhere. */
function unusedNotes(command: RunCommand, servers: string): string[] {
  const { options, addressNames, composeFiles } = command
  const names = ['KAFKA_BROKERS', 'BOOTSTRAP_SERVERS', 'KAFKA_BOOTSTRAP_SERVERS', ...addressNames]
  const port = options.port === USUAL_PORT ? 'PORT' : USUAL_PORT
  return [
    `warning: no client connected to ${servers}, so no test has used this Kafka`,
    composeFiles.length > 0
      ? '  If the program has a fixed address, it must be a port that the Compose file publishes.'
      : `  If the program has a fixed address, give its port, as in --port ${port}.`,
    `  If it reads another variable than ${names.join(', ')}, add --env NAME.`,
    '  If it skips its Kafka tests unless a variable or a flag is set, set that.',
    ...(options.tls ? ['  If it has no TLS, or does not trust the certificate, set that up.'] : []),
  ]
}

interface End {
  readonly code: number
  /** False if the program could not be started, or was ended because the broker failed. */
  readonly hasRun: boolean
}

/**
 * Resolves with the exit code of the program, or with that of a shell that cannot start it. Ends
 * the program on a `failure`.
 */
async function runProgram(
  { file, args }: Program,
  env: Variables,
  failure: Promise<unknown>,
): Promise<End> {
  try {
    const child = startProgram(file, args, env)
    const hasTerminal = [0, 1, 2].some((stream) => isatty(stream))
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      // A terminal sends Ctrl-C to both processes. All other signals are meant for the program.
      process.on(signal, () => (signal === 'SIGINT' && hasTerminal) || signalChild(child, signal))
    }
    failure.then(() => signalChild(child, 'SIGTERM'))
    return await new Promise((exit, refuse) => {
      child.on('error', refuse)
      child.on('exit', (code, signal) => {
        exit({ code: code ?? EXIT_BY_SIGNAL + signalNumber(signal), hasRun: true })
      })
    })
  } catch (error) {
    const {
      code,
      errno = 0,
      message,
    }: NodeJS.ErrnoException = error instanceof Error ? error : new Error(String(error))
    const isMissing = code === 'ENOENT'
    const reason = isMissing
      ? 'program not found'
      : (getSystemErrorMap().get(errno)?.[1] ?? message)
    process.stderr.write(`ottla: cannot run ${file}: ${reason}\n`)
    return { code: isMissing ? NOT_FOUND : NOT_RUNNABLE, hasRun: false }
  }
}

function signalNumber(signal: NodeJS.Signals | null): number {
  return signal === null ? 0 : constants.signals[signal]
}
