import { closeSync, openSync } from 'node:fs'
import { isatty } from 'node:tty'
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { ControllableNetwork } from '../../env/controllable/network.ts'
import { type ChildOptions, startChild } from '../../env/node/child-process.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { NodeDisk } from '../../env/node/disk.ts'
import { nodeHttp } from '../../env/node/http.ts'
import { ProcessLog } from '../../env/node/logger.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { onStopRequest } from '../../env/node/stop-requests.ts'
import type { ClusterCommand, ClusterOptions } from '../cluster-options.ts'
import { clusterCommand } from '../local-cluster/command.ts'
import { NodeInProcess, type StartedNode } from '../local-cluster/node-in-process.ts'
import { parseServe } from '../parse-serve.ts'
import { styleFor, wantsColour } from '../style.ts'
import { configure } from './configuration.ts'
import { openLogs, reportFailure } from './failure.ts'
import { start } from './start.ts'
import { usersIn } from './start-init.ts'
import { printVerdict } from './start-instruments.ts'

const STDOUT = 1

/** The networks of the nodes that run in this process, by their ids. */
type NodesHere = Map<number, ControllableNetwork>

export async function cluster(command: ClusterCommand): Promise<void> {
  const isTerminal = isatty(STDOUT)
  const log = new ProcessLog({
    level: 'warn',
    format: 'pretty',
    hasColour: wantsColour(isTerminal, process.env),
    fileDescriptor: STDOUT,
  })
  const nodesHere: NodesHere = new Map()
  const world = {
    disk: new NodeDisk(),
    network: new NodeNetwork({ logger: log.logger }),
    random: new NodeRandom(),
    script: process.argv[1] ?? '',
    variables: process.env,
    startChild,
    startHere: (options: ChildOptions) => {
      const network = new ControllableNetwork(new NodeNetwork({ logger: log.logger }))
      return new NodeInProcess({
        pid: process.pid,
        clock: new NodeClock(),
        network,
        start: () => startNode(options, network, nodesHere),
        heard: options.heard,
        failed: (error) => reportFailure(log.logger, error),
      })
    },
    compose: async (options: ClusterOptions) => {
      const { composeCluster } = await import('./run-compose.ts')
      const note = (text: string) => process.stderr.write(`ottla: ${escapeControlsInLines(text)}\n`)
      return composeCluster(options, note)
    },
    usersIn,
    http: nodeHttp,
    logger: log.logger,
  }
  // Write errors are ignored: the terminal may be closed, and the nodes still have to stop.
  process.stdout.on('error', () => undefined)
  const code = await clusterCommand(command, world, new NodeClock(), {
    isTerminal,
    paint: styleFor(wantsColour(isTerminal, process.env)),
    write: (text) => process.stdout.write(text),
    onStopRequest,
  })
  process.exit(code)
}

/**
 * Starts a node in this process, with the arguments and variables that a separate process would
 * get.
 */
async function startNode(
  { args, env, logFile, heard }: ChildOptions,
  network: ControllableNetwork,
  nodesHere: NodesHere,
): Promise<StartedNode> {
  const options = parseServe(args.slice(1))
  // The log file stays open if the start fails, for the lines that explain why.
  const logTo = openSync(logFile, 'a')
  const configuration = await configure(options, env)
  const { broker, log, announce, stop, serviceUrls, toConclude } = await start(configuration, {
    logTo,
    brokerCount: configuration.brokerCount ?? 1,
    wrapNetwork: () => network,
    onWaiting: (obstacles) => heard({ type: 'waiting', obstacles }),
    onNotice: (text) => heard({ type: 'notice', text }),
    mayFail: (id) => nodesHere.get(id)?.isCut ?? true,
  })
  const { brokerId } = broker.context
  nodesHere.set(brokerId, network)
  announce()
  const close: StartedNode['close'] = async (how) => {
    nodesHere.delete(brokerId)
    await printVerdict(await toConclude(), false)
    await stop(how)
    await log.drain()
    openLogs.delete(log)
    closeSync(logTo)
  }
  return { broker, serviceUrls, close }
}
