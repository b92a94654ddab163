import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { getSystemErrorMap } from 'node:util'
import type { Variables } from '../../config/environment.ts'
import { watchRefusals } from '../../embed/running/refusals-of-like.ts'
import { signalChild, startProgram } from '../../env/node/process/child-process.ts'
import { endProgram, MARK_VARIABLE } from '../../env/node/process/process-tree.ts'
import { clientFacts } from '../../launch/client-facts.ts'
import { brokerVariables } from '../../launch/variables.ts'
import { CONTROL_VARIABLE } from '../local-cluster/cluster-file.ts'
import type { StartFlags } from '../options.ts'
import type { Program } from '../parse-serve.ts'
import { UsageError } from '../usage-error.ts'
import { readyLinesOf } from './announce.ts'
import { JvmProject, withAdminPort } from './embedded-kafka.ts'
import { complain } from './failure.ts'
import { detachedSelf, reportReady } from './instances/own-instance.ts'
import {
  addressVariables,
  isOfRegistry,
  namesLeadingElsewhere,
  refusalOf,
} from './other-brokers.ts'
import { exitWith, printVerdict } from './output.ts'
import { type Clusters, isControlled, startClusters } from './run-nodes.ts'
import type { CommandNodes } from './start.ts'

/** Shells add this to the number of the signal that ended a program. */
const EXIT_BY_SIGNAL = 128
/**
 * The exit codes of shells for programs that cannot be started. `git bisect run` stops at them, and
 * not at a failed test.
 */
const NOT_FOUND = 127
const NOT_RUNNABLE = 126
const STOP_SIGNALS = ['SIGTERM', 'SIGKILL'] as const
const USUAL_PORT = 9092

/**
 * Runs a program with a broker. Signals are passed on to the program, and the broker stops when the
 * program ends.
 */
export async function run(flags: StartFlags, program: Program): Promise<void> {
  const note = flags.logLevel === 'silent' ? () => {} : complain
  const variables = process.env
  const project = new JvmProject(program)
  const clusters = await startClusters(withAdminPort(flags, project, variables), note)
  const { addresses, serviceUrls, planned } = clusters
  const [servers = ''] = addresses
  const first = clusters.all[0]!
  const refusals = clusters.all.map(({ nodes }) => watchRefusals(nodes))
  const given = await variablesFor(flags, clusters, note).catch(async (error: unknown) => {
    await clusters.stop()
    throw error
  })
  if (variables['OTTLA_ADMIN_URL'] && first.adminUrl === undefined) {
    note(
      'the program does not get your OTTLA_ADMIN_URL; --admin-port 0 gives it that of this broker',
    )
  }
  project.provideModule(first.adminUrl !== undefined, variables).forEach(note)
  const ids = first.nodes.map(({ id }) => id)
  if (flags.readyLines !== undefined) process.stdout.write(readyLinesOf(flags, ids))
  const failure = clusters.failed.then(() => ({ code: 1, hasRun: false }))
  const urls = [...first.urls, serviceUrls]
  const onStart = (programGroup?: number) =>
    reportReady(planned, {
      addresses,
      nodes: first,
      urls,
      programGroup,
      text: `ready: ${servers}\n`,
    })
  const running = runProgram(program, { ...variables, ...given }, failure, onStart)
  const end = await Promise.race([running, failure])
  // In the background, nobody else would end what is left of the program.
  if (flags.detach) await running
  // The program has not failed if `ottla stop` has ended it.
  const isEndedByUs = STOP_SIGNALS.some((it) => end.code === EXIT_BY_SIGNAL + signalNumber(it))
  const code = isEndedByUs && detachedSelf()?.isStopping ? 0 : end.code
  const hasHadClient = await clusters.hasHadClient()
  const isSuspect = project.isBuiltByProgram || project.hasModule || code !== 0 || !hasHadClient
  const outcome = {
    hasAdminPort: first.adminUrl !== undefined,
    hasAddedBroker: clusters.hasAddedBroker(),
    hasPassed: code === 0,
  }
  const ofSpring = end.hasRun && isSuspect ? project.embeddedKafkaNotes(outcome) : []
  if (end.hasRun && !hasHadClient)
    unusedNotes(flags, servers, ofSpring.length > 0, outcome.hasAdminPort).forEach(note)
  ofSpring.forEach(note)
  const hasFailedCheck = end.hasRun && (await conclude(clusters, hasHadClient, end.code === 0))
  for (const ofCluster of end.hasRun && code !== 0 ? refusals : []) {
    await printVerdict({ hasFailed: false, text: ofCluster() })
  }
  await clusters.stop()
  await exitWith(code === 0 && hasFailedCheck ? 1 : code)
}

/** Opens the port for `ottla cluster kill` and its siblings. Resolves to how they reach it. */
async function controlOf(cluster: CommandNodes): Promise<string> {
  const { clusterRoutes, openControl } = await import('../local-cluster/control.ts')
  const { control } = await openControl(clusterRoutes(cluster.nodes, () => cluster.status))
  return `${control.port}:${control.token}`
}

/** Prints the reports of chaos and the check for each cluster. Resolves to whether a check fails. */
async function conclude({ all }: Clusters, hasHadClient: boolean, hasPassed: boolean) {
  let hasFailed = false
  for (const cluster of all) {
    // A Compose file may have several clusters, and a suite need not use each of them.
    if (hasHadClient) cluster.instruments?.noteOtherClient()
    if (await printVerdict(await cluster.conclude(hasPassed))) hasFailed = true
  }
  return hasFailed
}

/**
 * Resolves to the variables that lead the program to this run. Rejects with `UsageError` if one of
 * the shell would lead it elsewhere.
 */
async function variablesFor(flags: StartFlags, clusters: Clusters, note: (text: string) => void) {
  const inherited = process.env
  const [servers = ''] = clusters.addresses
  const first = clusters.all[0]!
  const { view, registryUrls } = first.here
  const facts = { ...clientFacts(view.running[0]!.config), registryUrls }
  const usual = brokerVariables(servers, clusters.serviceUrls, facts, inherited)
  const registry = usual['SCHEMA_REGISTRY_URL']
  const addressFor = (name: string) => {
    if (!isOfRegistry(name)) return servers
    if (registry !== undefined) return registry
    throw new UsageError(`--env ${name} needs --with registry`)
  }
  const own = { ...usual }
  for (const name of flags.addressNames)
    Object.assign(own, addressVariables(name, addressFor(name), inherited))
  const twice = flags.keptNames.find((name) => name in own)
  if (twice !== undefined) {
    throw new UsageError(`--keep-env cannot keep ${twice}, which gets the address of this run`)
  }
  const others = namesLeadingElsewhere(inherited, clusters.ownAddresses)
  const refused = others.filter((name) => !(name in own) && !flags.keptNames.includes(name))
  if (refused.length > 0)
    throw new UsageError(refusalOf(refused, inherited, registry !== undefined))
  const replaced = others.filter((name) => own[name] === servers)
  if (replaced.length > 0)
    note(`the program gets ${servers} in place of your ${replaced.join(', ')}`)
  return {
    // An inherited address would let the tests reset another broker.
    OTTLA_ADMIN_URL: first.adminUrlForRun,
    ...(isControlled(flags) && { [CONTROL_VARIABLE]: await controlOf(first) }),
    ...own,
  }
}

/** Returns notes for a suite that has skipped its tests, or has looked for Kafka elsewhere. */
function unusedNotes(
  flags: StartFlags,
  servers: string,
  isExplained: boolean,
  hasAdminPort: boolean,
): string[] {
  const warning = `warning: no client connected to ${servers}, so no test has used this Kafka`
  if (isExplained) return [warning]
  const { addressNames, composeFiles } = flags
  const names = ['KAFKA_BROKERS', 'BOOTSTRAP_SERVERS', 'KAFKA_BOOTSTRAP_SERVERS', ...addressNames]
  const port = flags.port === USUAL_PORT ? 'PORT' : USUAL_PORT
  return [
    warning,
    composeFiles.length > 0
      ? '  If the program has a fixed address, it must be a port that the Compose file publishes.'
      : `  If the program has a fixed address, give its port, as in --port ${port}.`,
    `  If it reads another variable than ${names.join(', ')}, add --env NAME.`,
    '  If it skips its Kafka tests unless a variable or a flag is set, set that.',
    ...(hasAdminPort ? [] : ['  If it uses a recipe for Testcontainers, add --admin-port 0.']),
    ...(flags.tls ? ['  If it has no TLS, or does not trust the certificate, set that up.'] : []),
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
  onStart: (pid?: number) => void,
): Promise<End> {
  try {
    const id = detachedSelf()?.id
    const child = startProgram(file, args, id ? { ...env, [MARK_VARIABLE]: id } : env, Boolean(id))
    const exited = new Promise<End>((exit, refuse) => {
      child.on('spawn', () => onStart(child.pid))
      child.on('error', refuse)
      child.on('exit', (code, signal) => {
        exit({ code: code ?? EXIT_BY_SIGNAL + signalNumber(signal), hasRun: true })
      })
    })
    const hasTerminal = [0, 1, 2].some((stream) => isatty(stream))
    for (const signal of ['SIGINT', 'SIGHUP'] as const) {
      // A terminal sends Ctrl-C to both processes. All other signals are meant for the program.
      process.on(signal, () => (signal === 'SIGINT' && hasTerminal) || signalChild(child, signal))
    }
    if (id && child.pid) return await superviseDetached(id, child.pid, exited, failure)
    process.on('SIGTERM', () => signalChild(child, 'SIGTERM'))
    failure.then(() => signalChild(child, 'SIGTERM'))
    return await exited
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

/** Ends all processes of a program in the background: on SIGTERM, a `failure`, or its own exit. */
async function superviseDetached(
  id: string,
  group: number,
  exited: Promise<End>,
  failure: Promise<unknown>,
): Promise<End> {
  const asked = new Promise((resolve) => process.on('SIGTERM', resolve))
  const hasExited = (await Promise.race([exited.then(() => true), asked, failure])) === true
  const isWindows = process.platform === 'win32'
  // Windows has no process groups, and may give the id to another process at once.
  if (isWindows && hasExited) return exited
  const hasFailed = await printVerdict(
    await endProgram({ id, group, isOwnChild: true }, detachedSelf()?.graceMs),
  )
  if (hasFailed) return { code: 1, hasRun: true }
  const end = await exited
  return isWindows ? { ...end, code: EXIT_BY_SIGNAL + signalNumber('SIGTERM') } : end
}

function signalNumber(signal: NodeJS.Signals | null): number {
  return signal === null ? 0 : constants.signals[signal]
}
