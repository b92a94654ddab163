import { isIP } from 'node:net'
import type { Endpoint } from '../../config/listeners.ts'
import { EarlyPorts } from '../../env/node/net/early-ports.ts'
import { type OptionTable, parseOptions } from '../parse-options.ts'

const CONFIGURING_VARIABLE = /^(KAFKA|OTTLA)_(?!STATE_DIR$)/
/**
 * The options of `ottla serve` that leave no doubt about its address, and --help, which must not be
 * taken for a value. Importing `serveOptions` would bring the table of services into this bundle.
 */
const OPTIONS: OptionTable = {
  host: { argument: 'HOST', doc: '' },
  port: { short: 'p', argument: 'PORT', doc: '' },
  'data-dir': { argument: 'DIR', doc: '' },
  memory: { doc: '' },
  help: { short: 'h', doc: '' },
}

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
    const parsed = parseOptions(OPTIONS, words)
    const host = parsed.one('host') ?? '127.0.0.1'
    const port = parsed.numberBetween('port', 0, 65_535) ?? 9092
    const isKnown = isIP(host) !== 0 && parsed.words.length === 0 && !parsed.has('help')
    return isKnown ? { host, port } : undefined
  } catch {
    // There are other options, or mistakes that the full parser reports later.
    return undefined
  }
}
