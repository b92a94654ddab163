import type { Logger } from '../../env/env.ts'

/** A request with more changes than this logs one line: thousands would block the event loop. */
export const MAX_LINES = 20

/** Logs a line for each change, or a single one with all of them if there are many. */
export function logChanges(logger: Logger, message: string, changes: readonly object[]): void {
  if (changes.length > MAX_LINES) logger.info({ changes }, message)
  else for (const change of changes) logger.info(change, message)
}
