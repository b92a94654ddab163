import { escapeControlsInLines } from '../../base/escape-controls.ts'
import type { Logger } from '../../env/env.ts'
import type { ProcessLog } from '../../env/node/terminal/logger.ts'
import { explain } from '../failure.ts'
import { withHolder } from './instances/holder.ts'

/** Logs a one-line explanation if there is one, and the stack trace otherwise. */
export function reportFailure(logger: Logger, error: unknown): void {
  const reason = explain(error)
  logger.error(reason === undefined ? { err: error } : { reason }, 'the broker failed')
}

/** The logs that are flushed when the process fails, so that their last lines are not lost. */
export const openLogs = new Set<ProcessLog>()

export function fail(error: unknown): never {
  for (const log of openLogs) log.flush()
  const stack = error instanceof Error ? error.stack : String(error)
  const reason = explain(error) ?? `unexpected failure: ${stack}`
  complain(withHolder(reason))
  process.exit(1)
}

export function complain(text: string): void {
  process.stderr.write(`ottla: ${escapeControlsInLines(text)}\n`)
}
