import type { EarlyPorts } from '../../env/node/net/early-ports.ts'
import { START_AFTER_SIGNAL_MS } from '../stop-signals.ts'
import { announceReady, clientPorts } from './announce.ts'
import type { Configuration } from './configuration.ts'
import { complain, reportFailure } from './failure.ts'
import { reportReady } from './instances/own-instance.ts'
import { type CommandLog, exitWith, openLog, printVerdict } from './output.ts'
import { planOf } from './plan.ts'
import { ReadyFile } from './ready-file.ts'
import { type CommandHost, CommandNodes } from './start.ts'

/** Runs a broker until `signal` or until it fails. */
export async function serve(
  configuration: Configuration,
  signal: Promise<string>,
  earlyPorts: EarlyPorts | undefined,
): Promise<void> {
  const { flags, logLevel } = configuration
  const log = openLog(logLevel, flags.logFormat)
  const tell = logLevel === 'error' ? complain : () => {}
  const readyFile = new ReadyFile(flags.readyFile)
  await serveUntil(signal, log, readyFile, async (failed) => {
    const audience = { logger: log.logger, warn: tell, inform: tell }
    const planned = await planOf(configuration, audience, earlyPorts)
    for (const note of planned.plan.notes) {
      log.logger.warn({}, note.replace(/^warning: /, ''))
      tell(note)
    }
    // The old ready file goes first: a crash leaves it behind, and joining a cluster may take long.
    readyFile.clear()
    const { adminPort } = flags
    const host = {
      logOf: () => log,
      warn: tell,
      configuration: planned,
      adminPort,
      earlyPorts,
      failed,
    }
    const running = await CommandNodes.of(planned, host)
    await running.start()
    const addresses = clientPorts(running.nodes[0]!.broker!).map(({ address }) => address)
    try {
      readyFile.write(addresses)
    } catch (error) {
      await running.stop()
      throw error
    }
    const text = announceReady(running, log, flags)
    reportReady(planned, { addresses, nodes: running, urls: running.urls, text })
    return running
  })
}

/** Starts a node, stops it after `signal` or its failure, and exits. */
export async function serveUntil(
  signal: Promise<string>,
  { logger }: CommandLog,
  readyFile: ReadyFile | undefined,
  start: (failed: CommandHost['failed']) => Promise<CommandNodes>,
): Promise<void> {
  const { promise: failure, resolve: fail } = Promise.withResolvers<Error>()
  const running = await Promise.race([start((_, error) => fail(error)), signal.then(givenUp)])
  // The start is abandoned after a stop signal, since it may wait for its quorum indefinitely.
  if (running === undefined) process.exit(0)
  const end = await Promise.race([signal, failure])
  if (end instanceof Error) reportFailure(logger, end)
  else logger.info({ signal: end }, 'stopping')
  const hasFailedCheck = await printVerdict(await running.conclude(false))
  await running.stop()
  readyFile?.remove()
  logger.info({}, 'stopped')
  await exitWith(end instanceof Error || hasFailedCheck ? 1 : 0)
}

/**
 * Resolves some time after the stop signal, so that a start that is nearly complete can be followed
 * by a clean stop.
 */
function givenUp(): Promise<undefined> {
  return new Promise((resolve) => setTimeout(resolve, START_AFTER_SIGNAL_MS, undefined))
}
