// Runs `ottla cluster`: its nodes, its control port and its screen.
import { fstatSync, openSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { isatty } from 'node:tty'
import { countWithNoun } from '../../base/plural.ts'
import { version } from '../../base/version.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { NodeDisk } from '../../env/node/disk/disk.ts'
import { startChild } from '../../env/node/process/child-process.ts'
import { onStopRequest } from '../../env/node/process/stop-requests.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { devValues } from '../banner.ts'
import { hideFromGit } from '../git-ignore.ts'
import {
  CONTROL_VARIABLE,
  logFileOf,
  readClusterFile,
  requireSameNodes,
  requireUnused,
  writeClusterFile,
} from '../local-cluster/cluster-file.ts'
import { healthOf } from '../local-cluster/cluster-health.ts'
import { clusterRoutes, openControl } from '../local-cluster/control.ts'
import { changesBetween } from '../local-cluster/health-changes.ts'
import type { FromNode, StartOrder } from '../local-cluster/node-process.ts'
import { accessLines, serviceLines } from '../local-cluster/status-page.ts'
import { StatusScreen } from '../local-cluster/status-screen.ts'
import { ClusterSupervisor } from '../local-cluster/supervisor.ts'
import type { StartFlags } from '../options.ts'
import { CLUSTER_DIRECTORY } from '../parse-serve.ts'
import { firstStopSignal } from '../stop-signals.ts'
import { styleFor, wantsColour } from '../style.ts'
import { UsageError } from '../usage-error.ts'
import { announceReady, readyLinesOf } from './announce.ts'
import { reportFailure } from './failure.ts'
import { type Ready, reportReady } from './instances/own-instance.ts'
import { type CommandLog, exitWith, openLog, printVerdict } from './output.ts'
import { type Planned, planOf } from './plan.ts'
import { ReadyFile } from './ready-file.ts'
import { withBrokerVariables } from './run-variables.ts'
import { CommandNodes, needsInstruments } from './start.ts'

const REFRESH_MS = 500

const isPipe = () => fstatSync(1).isFIFO() || fstatSync(1).isSocket()

type Nodes = CommandNodes | ClusterSupervisor

export async function cluster(flags: StartFlags): Promise<void> {
  const { dataDir: directory = CLUSTER_DIRECTORY } = flags
  const screen = openScreen()
  const disk = new NodeDisk()
  const makeFolder = (path: string) => disk.makeDirectory(path) && hideFromGit(disk, path)
  makeFolder(directory)
  const lock = await disk.lockDirectory(directory)
  process.once('exit', () => lock.release())
  const known = readClusterFile(disk, directory)
  const planned = await plan(flags, known?.clusterId, screen)
  if (known === undefined) requireUnused(disk, directory, planned.plan)
  if (flags.composeFiles.length > 0 && !flags.memory)
    requireSameNodes(disk, directory, planned.plan)
  const readyFile = new ReadyFile(flags.readyFile)
  readyFile.clear()
  for (const { id } of planned.plan.nodes) makeFolder(dirname(logFileOf(directory, id)))
  const configs = planned.plan.nodes.map(({ settings }) => new BrokerConfig(settings))
  const isHere = flags.inProcess || configs.some((it) => needsInstruments(it, flags.adminPort))
  const logs = new Map<number, CommandLog>()
  const failed = new Set<number>()
  const nodes = isHere
    ? await nodesHere(planned, directory, logs, screen, failed)
    : childNodes(planned, directory, screen, failed)
  const status = () => ({ ...nodes.status, warnings: screen.warnings })
  const { control } = await openControl(clusterRoutes(nodes.nodes, status))
  // A cluster in memory leaves the id of the data in the folder as it is.
  const clusterId = (flags.memory && known?.clusterId) || planned.plan.whole?.clusterId || ''
  const within = process.env[CONTROL_VARIABLE]
  await writeClusterFile(disk, directory, { clusterId, control: { ...control, within } })
  for (const value of devValues(configs[0]!)) screen.event(`--dev: ${value}`)
  // A second request kills the nodes that have processes, and waits until they are gone.
  const signal = firstStopSignal(onStopRequest, isHere ? process.exit : () => nodes.stop())
  let hasFailedCheck = false
  try {
    const starting = start(nodes, planned, directory, screen)
    const started = await Promise.race([starting, signal])
    if (typeof started !== 'string') {
      for (const [id, log] of logs) announceInLog(nodes, id, log)
      const heading = [
        `Ottla ${version} runs ${countWithNoun(configs.length, 'node')}; each has its folder and log in ${directory}`,
        'who may connect, and to which ports:',
      ]
      const lines = [...(isPipe() ? [] : heading), ...accessLines(configs), ...started.lines]
      await show(nodes, planned, { lines, urls: started.urls, control }, screen, readyFile, signal)
      await started.close()
      if (nodes instanceof CommandNodes)
        hasFailedCheck = await printVerdict(await nodes.conclude(false))
    }
  } finally {
    screen.leave()
    screen.event('stopping')
    await nodes.stop()
    readyFile.remove()
    await writeClusterFile(disk, directory, { clusterId })
  }
  // In the foreground, the user has seen these on the screen.
  const unseen = flags.detach ? [...failed] : []
  const notes = unseen.map(
    (id) => `node ${id} has failed; see ${resolve(logFileOf(directory, id))}`,
  )
  const hasFailed = await printVerdict({ hasFailed: unseen.length > 0, text: notes.join('\n') })
  await exitWith(hasFailedCheck || hasFailed ? 1 : 0)
}

function openScreen(): StatusScreen {
  const isTerminal = isatty(1)
  // Write errors are ignored: the terminal may be closed, and the nodes still have to stop.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined)
  const screen = new StatusScreen({
    isTerminal,
    isPipe: isPipe(),
    paint: styleFor(wantsColour(isTerminal, process.env)),
    size: () => ({ rows: process.stdout.rows || Infinity, columns: process.stdout.columns || 80 }),
    write: (text) => process.stdout.write(text),
    writeError: (text) => process.stderr.write(text),
  })
  process.prependListener('uncaughtException', () => screen.leave())
  return screen
}

async function plan(flags: StartFlags, clusterId: string | undefined, screen: StatusScreen) {
  const note = (text: string) => screen.warn(text)
  const audience = { logger: quietLogger, warn: note, inform: (text: string) => screen.event(text) }
  const [planned] =
    flags.composeFiles.length > 0
      ? await (await import('./composed.ts')).planComposed(flags, audience, note)
      : await withBrokerVariables({ flags, variables: process.env, note }, async (given) => [
          await planOf({ ...given, spec: { ...given.spec, clusterId } }, audience),
        ])
  planned!.plan.notes.forEach(note)
  return planned!
}

function nodesHere(
  planned: Planned,
  directory: string,
  logs: Map<number, CommandLog>,
  screen: StatusScreen,
  failed: Set<number>,
): Promise<CommandNodes> {
  const { logLevel, flags } = planned
  const open = (id: number) =>
    openLog(logLevel, flags.logFormat, openSync(logFileOf(directory, id), 'a'))
  const logOf = (id: number) => logs.getOrInsertComputed(id, () => open(id))
  return CommandNodes.of(planned, {
    logOf,
    warn: (text) => screen.warn(text),
    adminPort: flags.adminPort,
    hasOtherRegistry: planned.registries.length > 0,
    isControlled: true,
    losesMemory: true,
    changed: (id, what) => screen.event(`node ${id} ${what}`),
    failed: (node, error) => {
      reportFailure(logOf(node.id).logger, error)
      failed.add(node.id)
      void node.end('in order', 'has failed; its log says why')
    },
  })
}

function announceInLog(nodes: Nodes, nodeId: number, log: CommandLog): void {
  if (!(nodes instanceof CommandNodes)) return
  const node = nodes.nodes.find(({ id, status }) => id === nodeId && status === 'running')
  if (node !== undefined) announceReady(nodes, log, { readyLines: undefined }, node)
}

function childNodes(
  planned: Planned,
  directory: string,
  screen: StatusScreen,
  failed: Set<number>,
): ClusterSupervisor {
  const { plan, initFile, logLevel, flags } = planned
  // The plans have all that the variables say.
  const variables = Object.entries(process.env).filter(([name]) => !/^(KAFKA|OTTLA)_/.test(name))
  return new ClusterSupervisor({
    clock: new NodeClock(),
    places: plan.nodes.flatMap(({ place }) => place ?? []),
    changed: (id, what) => screen.event(`node ${id} ${what}`),
    failed: (id) => failed.add(id),
    told: (text) => (text.startsWith('warning') ? screen.warn(text) : screen.event(text)),
    start: (nodeId, heard) => {
      const own = plan.nodes.find(({ id }) => id === nodeId)!
      const order: StartOrder = {
        type: 'start',
        plan: own,
        initFile: own.place?.isBroker === false ? undefined : initFile,
        logLevel,
        logFormat: flags.logFormat ?? 'json',
      }
      const child = startChild({
        script: process.argv[1] ?? '',
        args: ['serve'],
        env: { ...Object.fromEntries(variables), OTTLA_SUPERVISED: String(nodeId) },
        logFile: logFileOf(directory, nodeId),
        heard: (message) => {
          // The cast is safe, since the message comes from the same program.
          const known = message as FromNode
          if (known.type === 'listening') child.tell(order)
          else heard(known)
        },
      })
      return child
    },
  })
}

/** Starts the nodes and the registries. Resolves to lines with the addresses of other ports. */
async function start(nodes: Nodes, planned: Planned, directory: string, screen: StatusScreen) {
  await nodes.start().catch((error: unknown) => {
    if (nodes instanceof CommandNodes || !(error instanceof Error)) throw error
    throw new UsageError(`${error.message}; its log is in ${directory}`)
  })
  const lines = nodes instanceof CommandNodes && nodes.adminUrl ? [`admin: ${nodes.adminUrl}`] : []
  const seed = nodes instanceof CommandNodes && nodes.instruments?.chaosAndCheck?.chaos?.seed
  if (typeof seed === 'number')
    lines.push(`chaos: clients are disturbed on purpose; --seed ${seed}`)
  const own: Ready['urls'] =
    nodes instanceof CommandNodes
      ? nodes.urls
      : nodes.status.nodes.map((it) => it.serviceUrls ?? {})
  if (planned.registries.length === 0) return { lines, urls: own, close: async () => {} }
  const { startRegistries } = await import('./composed.ts')
  const onRequest = () => nodes instanceof CommandNodes && nodes.instruments?.noteOtherClient()
  const { urls, close } = await startRegistries([planned], (it) => screen.event(it), onRequest)
  return {
    lines: [...lines, ...urls.map((url) => `registry: ${url}`)],
    urls: [...own, ...urls.map((registry) => ({ registry }))],
    close,
  }
}

/** Says that the cluster is ready, and shows its state until `signal`. */
async function show(
  nodes: Nodes,
  planned: Planned,
  { lines, ...ports }: Pick<Ready, 'urls' | 'control'> & { readonly lines: readonly string[] },
  screen: StatusScreen,
  readyFile: ReadyFile,
  signal: Promise<unknown>,
): Promise<void> {
  const { flags, plan } = planned
  const servers = plan.whole?.brokers.join() ?? ''
  readyFile.write([servers])
  // On a terminal, the page shows these lines.
  for (const line of isatty(1) ? [] : [...lines, ...serviceLines(healthOf(nodes.status))]) {
    screen.event(line)
  }
  process.stdout.write(
    readyLinesOf(
      flags,
      plan.nodes.map(({ id }) => id),
    ),
  )
  screen.event(`ready after ${Math.round(performance.now())} ms: ${servers}`)
  reportReady(planned, { addresses: [servers], nodes, text: '', ...ports })
  let known = healthOf(nodes.status)
  const refresh = () => {
    const health = healthOf(nodes.status)
    for (const change of changesBetween(known, health)) screen.change(change)
    known = health
    screen.draw(health, [`bootstrap servers: ${servers}`, ...lines])
  }
  const timer = setInterval(refresh, REFRESH_MS)
  refresh()
  await signal
  clearInterval(timer)
  screen.leave()
}
