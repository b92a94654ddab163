// Gives the nodes of a command what tests need: the admin port's controls, chaos and the check.
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import type { ChaosAndCheck } from '../../embed/chaos-and-check.ts'
import type { Instruments } from '../../embed/instruments.ts'
import { NodeClock } from '../../env/node/clock.ts'
import type { Configuration } from './configuration.ts'

/** Returns undefined, and loads nothing, unless an option asks for the instruments. */
export async function instrumentsFor({
  options,
  config,
}: Configuration): Promise<Instruments | undefined> {
  const hasAdminPort = options.adminPort !== undefined
  if (!hasAdminPort && !config.get('ottla.chaos') && !config.get('ottla.check')) return undefined
  const { Instruments } = await import('../../embed/instruments.ts')
  const unrecorded = { recordedRequests: 0, sparesNodes: true }
  const instruments = new Instruments(new NodeClock(), hasAdminPort ? {} : unrecorded)
  await instruments.configure(config)
  return instruments
}

/**
 * Prints the report of the check on standard error, and resolves to whether it fails the run. What
 * chaos did is printed too, unless the program and the check have both passed.
 */
export async function printVerdict(
  chaosAndCheck: ChaosAndCheck | undefined,
  hasProgramPassed: boolean,
): Promise<boolean> {
  if (chaosAndCheck === undefined) return false
  const { hasFailed, lines } = await chaosAndCheck.conclude()
  const chaos = hasProgramPassed && !hasFailed ? undefined : chaosAndCheck.chaosReport()?.text
  const text = [...lines, ...(chaos === undefined ? [] : [chaos])].join('\n')
  // The process exits next, which would cut off what a pipe has not taken yet.
  if (text !== '') {
    await new Promise((written) =>
      process.stderr.write(`${escapeControlsInLines(text)}\n`, written),
    )
  }
  return hasFailed
}
