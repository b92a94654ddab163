import { within } from '../../../../env/pause.ts'
import type { RunContext } from './run.ts'

/** How long a plugin may take to close. The exit of the process closes the rest. */
const CLOSE_MS = 2_000

/** Runs `work`, then aborts the plugin's signal and closes its task, even after a failure. */
export async function runAndClose(
  { context, end }: RunContext,
  task: { close(): Promise<void> },
  work: () => Promise<void>,
): Promise<void> {
  try {
    await work()
    end()
  } catch (error) {
    end(error)
    throw error
  } finally {
    await within(context.clock, CLOSE_MS, task.close(), () => undefined).catch((err: unknown) =>
      context.logger.debug({ err }, 'a connector cannot be closed'),
    )
  }
}
