import { within } from '../../../../env/pause.ts'
import type { RunContext } from './run.ts'

/** The end of the process closes what is left. */
const CLOSE_MS = 2_000

/** Settles as `work` does, once the task of the plugin is told to end, and closed. */
export async function closing(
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
