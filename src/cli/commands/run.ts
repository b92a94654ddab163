import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { getSystemErrorMap } from 'node:util'
import { randomUuid } from '#protocol'
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { clusterNodes, clusterSettings } from '../../config/cluster-nodes.ts'
import type { Variables } from '../../config/environment.ts'
import { reservedPorts } from '../../env/free-ports.ts'
import { startProgram } from '../../env/node/child-process.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { clientFacts } from '../../launch/client-facts.ts'
import { brokerVariables } from '../../launch/variables.ts'
import type { Program, RunCommand } from '../parse-serve.ts'
import type { Configuration } from './configuration.ts'
import { reportFailure } from './failure.ts'
import { ReadyFile } from './ready-file.ts'
import { withBrokerVariables } from './run-variables.ts'
import { type Started, start } from './start.ts'

/** Shells add this to the number of the signal that ended a program. */
const EXIT_BY_SIGNAL = 128
/**
 * The exit codes of shells for programs that cannot be started. `git bisect run` stops at them, and
 * not at a failed test.
 */
const NOT_FOUND = 127
const NOT_RUNNABLE = 126
/** The names under which applications usually find a cluster or its registry. */
const ADDRESS =
  /(^|_)((KAFKA|OTTLA)_(BROKER(_LIST|_URL)?|URL|HOST|SERVER)|BOOTSTRAP_?SERVER|SCHEMA_REGISTRY_URL)S?$/

/**
 * Runs a program with a broker. Signals are passed on to the program, and the broker stops when the
 * program ends.
 */
export async function run({ options, nodeCount, program }: RunCommand): Promise<void> {
  const note = (text: string) => {
    if (options.logLevel !== 'silent')
      process.stderr.write(`ottla: ${escapeControlsInLines(text)}\n`)
  }
  const variables = process.env
  const nodes = await withBrokerVariables(
    { options, nodeCount, variables, note },
    (configuration) => startNodes(configuration, nodeCount),
  )
  const { broker, log, adminUrl, serviceUrls } = nodes.first
  const servers = nodes.bootstrapServers
  const given: Variables = {
    ...(adminUrl === undefined ? {} : { OTTLA_ADMIN_URL: adminUrl }),
    ...brokerVariables(servers, serviceUrls, clientFacts(broker.context.config), variables),
  }
  addressNotes(variables, given, servers).forEach(note)
  const failure = Promise.race(nodes.all.map((node) => node.broker.failed)).then((error) => {
    reportFailure(log.logger, error)
    return 1
  })
  const env = { ...variables, ...given }
  const code = await Promise.race([runProgram(program, env, failure), failure])
  await nodes.stop()
  await Promise.all(nodes.all.map((node) => node.log.drain()))
  process.exit(code)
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

/**
 * Resolves with the exit code of the program, or with that of a shell that cannot start it. Ends
 * the program on a `failure`.
 */
async function runProgram(
  { file, args }: Program,
  env: Variables,
  failure: Promise<unknown>,
): Promise<number> {
  try {
    const child = startProgram(file, args, env)
    const hasTerminal = [0, 1, 2].some((stream) => isatty(stream))
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      // A terminal sends Ctrl-C to both processes. All other signals are meant for the program.
      process.on(signal, () => (signal === 'SIGINT' && hasTerminal) || child.kill(signal))
    }
    failure.then(() => child.kill())
    return await new Promise((exit, refuse) => {
      child.on('error', refuse)
      child.on('exit', (code, signal) => exit(code ?? EXIT_BY_SIGNAL + signalNumber(signal)))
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
    return isMissing ? NOT_FOUND : NOT_RUNNABLE
  }
}

function signalNumber(signal: NodeJS.Signals | null): number {
  return signal === null ? 0 : constants.signals[signal]
}

interface Nodes {
  /** The node whose services the program is told of. */
  readonly first: Started
  readonly all: readonly Started[]
  readonly bootstrapServers: string
  readonly stop: () => Promise<void>
}

/** Starts the nodes of `ottla run` in this process. Several get the settings of `ottla cluster`. */
async function startNodes(configuration: Configuration, count: number): Promise<Nodes> {
  const readyFile = new ReadyFile(configuration.options.readyFile)
  readyFile.clear()
  const configurations = count === 1 ? [configuration] : await ofCluster(configuration, count)
  const starts = configurations.map((each) => start(each, { mayFail: () => false }))
  const all = (await Promise.allSettled(starts)).flatMap((each) =>
    each.status === 'fulfilled' ? [each.value] : [],
  )
  const stop = async () => {
    await Promise.all(all.map((node) => node.stop(count === 1 ? 'in order' : 'alone')))
    readyFile.remove()
  }
  // If a node failed to start, stop the others and throw its error, so the caller can try again.
  if (all.length < count) await stop().then(() => Promise.all(starts))
  const bootstrapServers = all.map(({ addresses }) => addresses[0] ?? '').join(',')
  if (count > 1) readyFile.write([bootstrapServers])
  return { first: all[0]!, all, bootstrapServers, stop }
}

async function ofCluster(configuration: Configuration, count: number): Promise<Configuration[]> {
  const { options, withMembership } = configuration
  const host = options.host ?? '127.0.0.1'
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), host, count * 2)
  const plan = { clusterId: randomUuid(new NodeRandom()), nodes: clusterNodes(host, ports, []) }
  return plan.nodes.map((node) => {
    const own = { ...options, readyFile: undefined, port: node.id === 0 ? options.port : 0 }
    const config = withMembership(clusterSettings(plan, node), own)
    return { ...configuration, options: own, config }
  })
}
