import { errorText } from '../../../base/error-text.ts'
import { escapeControls } from '../../../base/escape-controls.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import type { RunningServices } from '../../../launch/service-host.ts'
import type { Standalone } from '../../../launch/standalone.ts'
import type { ToolContext } from '../context.ts'

/** Returns log functions that print to the terminal, for a service that a command runs. */
export function loggingTo({
  terminal,
  print,
  world,
}: ToolContext): Pick<Standalone, 'inform' | 'warn' | 'failed'> {
  const inform = (fields: object, message: string) => {
    const time = dateAt(world.clock.now()).toISOString()
    const plain = (_: string, value: unknown) => (value instanceof Error ? value.message : value)
    const details = JSON.stringify(fields, plain)
    print(escapeControls(`${time} ${message}${details === '{}' ? '' : ` ${details}`}`))
  }
  return {
    inform,
    warn: inform,
    failed: (error) => terminal.complain(`ottla: unexpected failure: ${errorText(error)}\n`),
  }
}

export async function serveUntilStopped(
  server: RunningServices,
  { terminal, print }: ToolContext,
): Promise<undefined> {
  print('Press Ctrl-C to stop.')
  await new Promise<void>((resolve) => terminal.onStop(resolve))
  await server.close()
  return undefined
}
