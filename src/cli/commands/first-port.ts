import { isIP } from 'node:net'
import { parseArgs } from 'node:util'
import type { Endpoint } from '../../config/listeners.ts'
import { EarlyPorts } from '../../env/node/early-ports.ts'

const CONFIGURING_VARIABLE = /^(KAFKA|OTTLA)_/

/** The ports that are open while the rest of the program is loaded. */
export const earlyPorts = new EarlyPorts()

/**
 * Opens the port for clients if the command line alone determines it. `dist/main.js` calls this
 * before it loads anything else. Other ports are opened once the configuration is known.
 */
export async function openFirstPort(
  words: readonly string[],
  variables: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  const endpoint = endpointIn(words, variables)
  if (endpoint !== undefined) await earlyPorts.open(endpoint.host, endpoint.port)
}

/**
 * Returns undefined if a file, a variable or another option could decide where `ottla serve`
 * listens.
 */
export function endpointIn(
  words: readonly string[],
  variables: Readonly<Record<string, string | undefined>>,
): Endpoint | undefined {
  if (Object.keys(variables).some((name) => CONFIGURING_VARIABLE.test(name))) return undefined
  try {
    const { values } = parseArgs({
      args: [...words],
      options: {
        host: { type: 'string', default: '127.0.0.1' },
        port: { type: 'string', short: 'p', default: '9092' },
        'data-dir': { type: 'string' },
        memory: { type: 'boolean' },
      },
    })
    const isKnown = isIP(values.host) !== 0 && /^\d{1,5}$/.test(values.port)
    return isKnown ? { host: values.host, port: Number(values.port) } : undefined
  } catch {
    // The options include others, or mistakes that are reported later.
    return undefined
  }
}
