import { NodeClock } from '../../env/node/clock.ts'
import type { EarlyPorts } from '../../env/node/early-ports.ts'
import type { FromNode } from '../local-cluster/node-process.ts'
import { START_AFTER_SIGNAL_MS } from '../stop-signals.ts'
import type { Configuration } from './configuration.ts'
import { reportFailure } from './failure.ts'
import { type Started, type StartOptions, start } from './start.ts'
import { printVerdict } from './start-instruments.ts'

/** Runs a broker until `signal` or until it fails. */
export async function serve(
  configuration: Configuration,
  signal: Promise<string>,
  earlyPorts: EarlyPorts | undefined,
): Promise<void> {
  const supervision = await supervisionOf()
  const { brokerCount = 1 } = configuration
  const started = start(configuration, { earlyPorts, brokerCount, ...supervision?.options })
  const running = await Promise.race([started, signal.then(givenUp)])
  // The start is abandoned after a stop signal, since it may wait for its quorum indefinitely.
  if (running === undefined) process.exit(0)
  const { broker, log, stop, readyFile, announce } = running
  announce()
  supervision?.begin(running)
  const end = await Promise.race([signal, broker.failed])
  if (end instanceof Error) reportFailure(log.logger, end)
  else log.logger.info({ signal: end }, 'stopping')
  const hasFailedCheck = await printVerdict(await running.toConclude(), false)
  await stop()
  readyFile.remove()
  log.logger.info({}, 'stopped')
  await log.drain()
  process.exit(end instanceof Error || hasFailedCheck ? 1 : 0)
}

/**
 * Resolves some time after the stop signal, so that a start that is nearly complete can be followed
 * by a clean stop.
 */
function givenUp(): Promise<undefined> {
  return new Promise((resolve) => setTimeout(resolve, START_AFTER_SIGNAL_MS, undefined))
}

interface Supervision {
  readonly options: StartOptions
  readonly begin: (started: Started) => void
}

/**
 * Returns undefined unless `ottla cluster` started this process, which must then stop when its
 * parent ends.
 */
async function supervisionOf(): Promise<Supervision | undefined> {
  if (process.send === undefined || process.env['OTTLA_SUPERVISED'] === undefined) return undefined
  const { Supervised } = await import('../local-cluster/supervised.ts')
  const { ControllableNetwork } = await import('../../env/controllable/network.ts')
  let controllable: InstanceType<typeof ControllableNetwork> | undefined
  const tell = (message: FromNode) => process.send?.(message, () => undefined)
  const stop = () => process.emit('SIGTERM', 'SIGTERM')
  process.once('disconnect', stop)
  if (!process.connected) stop()
  return {
    options: {
      wrapNetwork: (network) => {
        controllable = new ControllableNetwork(network)
        return controllable
      },
      onWaiting: (obstacles) => tell({ type: 'waiting', obstacles }),
      onNotice: (text) => tell({ type: 'notice', text }),
    },
    begin: ({ broker, serviceUrls }) => {
      if (controllable === undefined) return
      const supervised = new Supervised({
        clock: new NodeClock(),
        network: controllable,
        broker,
        serviceUrls,
        tell,
      })
      process.on('message', (message) => supervised.hear(message))
    },
  }
}
