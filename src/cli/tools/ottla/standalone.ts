import { errorText } from '../../../base/error-text.ts'
import { escapeControls } from '../../../base/escape-controls.ts'
import { isLoopback } from '../../../base/loopback.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import type { RunningServices } from '../../../launch/service-host.ts'
import type { Standalone } from '../../../launch/standalone.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'

const DEFAULT_HOST = '127.0.0.1'

export const hostOptions: OptionTable = {
  host: { argument: 'HOST', doc: `address to listen on (default: ${DEFAULT_HOST})` },
  'no-login': { doc: 'let everybody who reaches --host use the port' },
}

/**
 * Returns the address to listen on. Throws `UsageError` if other machines would run the `risk`
 * without --no-login. `remedies` are lines with other ways out.
 */
export function listeningHost(
  options: ParsedOptions,
  risk: string | undefined,
  remedies: readonly string[],
): string {
  const host = options.one('host') ?? DEFAULT_HOST
  if (risk === undefined || isLoopback(host) || options.has('no-login')) return host
  const all = [
    ...remedies,
    '--no-login                              if only those you trust can reach it',
  ]
  throw new UsageError(
    [`whoever reaches the port on ${host} could ${risk}. Use`, ...all].join('\n  '),
  )
}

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
