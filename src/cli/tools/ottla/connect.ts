import { WORKER_FAILED } from '../../../base/known-phrases.ts'
import { didYouMean } from '../../../base/nearest.ts'
import { ConfigError, type Setting } from '../../../config/config-error.ts'
import { brokerKeyRows } from '../../../config/keys.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import { referencesIn } from '../../../services/connect/runtime/limits/references.ts'
import type { LocalCall } from '../../../services/service.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import { type ClientCommand, pairsOf } from './command.ts'
import { portOf, portOptions } from './connect-port.ts'
import { ConnectApi, Refused } from './connector-calls.ts'
import { applyFiles } from './connector-changes.ts'
import { type ConnectorFile, readConnectorFile } from './connector-file.ts'
import { Changes } from './connector-watch.ts'
import { loggingTo, serveUntilStopped } from './standalone.ts'

const LOOK_MS = 1_000
/** The timeout of a worker in a broker. That of CLI commands is shorter than a leader election. */
const MIN_TIMEOUT_MS = 10_000
const OWN_KEYS =
  /^(ottla\.connect\.(?!port$|listener$)|ottla\.http\.allowed\.|ottla\.secrets\.|ssl\.)/

export const command: ClientCommand = {
  examples: [
    ['ottla connect shop.json lake.json', 'run these connectors, and show how they do'],
    ['ottla connect -b kafka.example.com:9092', 'a worker for any cluster, also of Apache Kafka'],
    ['ottla connect --host 0.0.0.0 --users users.properties', 'for other machines too'],
  ],
  commands: {
    '': {
      words: '[FILE…]',
      wordCount: [0, Number.POSITIVE_INFINITY],
      summary:
        'run connectors behind the REST API of Kafka Connect; each FILE is one, as JSON or properties',
      options: {
        ...portOptions,
        'metrics-port': { argument: 'PORT', doc: 'serve /metrics for Prometheus' },
        set: {
          argument: 'KEY=VALUE',
          doc: 'a key such as ottla.connect.allowed.hosts; repeatable',
        },
      },
      async run(client, options, context) {
        const keys = pairsOf(options.all('set'))
        const port = portOf(options, keys, context)
        const files: ConnectorFile[] = []
        for (const path of options.words) files.push(await readConnectorFile(path, context))
        const settings = settingsOf(keys, files)
        await client.withRetries(() => client.nodes())
        const { startStandalone } = await import('../../../launch/service-host.ts')
        const timeoutMs = Math.max(client.settings.timeoutMs, MIN_TIMEOUT_MS)
        const logging = loggingTo(context)
        const server = await startStandalone('connect', {
          metricsPort: options.number('metrics-port'),
          client: { ...client.settings, timeoutMs },
          settings,
          ...port,
          ...logging,
          // A failed worker is not logged here, since `follow` reports it.
          warn: (fields, message) => {
            if (!message.startsWith(WORKER_FAILED)) logging.warn?.(fields, message)
          },
        }).catch((error: unknown) => {
          throw error instanceof ConfigError ? new UsageError(error.message) : error
        })
        const api = apiOf(server.call)
        const applied = await applyFiles(api, files).catch(async (error: unknown) => {
          await server.close()
          throw error
        })
        const [first] = client.settings.bootstrap
        context.print(`Connect worker for ${first?.host}:${first?.port}: ${server.urls.connect}`)
        context.print(`Use it with: ottla connector list --service ${server.urls.connect}`)
        if (server.metricsUrl !== undefined) context.print(`Metrics: ${server.metricsUrl}`)
        for (const line of applied) context.print(context.shown(line))
        const stopped = new AbortController()
        const close = () => {
          stopped.abort()
          return server.close()
        }
        const following = follow(api, stopped.signal, context).finally(close)
        await Promise.all([serveUntilStopped({ ...server, close }, context), following])
        return undefined
      },
    },
  },
}

/**
 * Returns the worker's settings. The variables and files that the connector files refer to are
 * allowed, since whoever starts the worker is its operator.
 */
function settingsOf(keys: ReadonlyMap<string, string>, files: readonly ConnectorFile[]): Setting[] {
  const known = [...brokerKeyRows.keys()].filter((key) => OWN_KEYS.test(key))
  const other = [...keys.keys()].find((key) => !known.includes(key))
  if (other !== undefined) {
    const hint = known.includes(`ottla.connect.${other}`)
      ? `; did you mean ottla.connect.${other}?`
      : didYouMean(other, known, '; ottla config keys ottla.connect lists them')
    throw new UsageError(`${other} is not a key of a worker${hint}`)
  }
  const all = new Map(keys)
  for (const kind of ['variables', 'files'] as const) {
    const key = `ottla.connect.allowed.${kind}`
    const named = files.flatMap(({ config }) => referencesIn(config)[kind])
    if (named.length > 0) all.set(key, [keys.get(key) ?? [], named].flat().join(','))
  }
  return [...all].map(([key, value]) => ({ key, value, source: '--set' }))
}

function apiOf(call: LocalCall | undefined): ConnectApi {
  if (call === undefined) throw new RangeError('the Connect service can be called')
  return new ConnectApi(async (method, path, body) => {
    const { status, json } = await call(method, path, body)
    if (status < 400) return json
    throw new Refused(status, String(Reflect.get(json ?? {}, 'message')))
  })
}

/** Prints what changes about the connectors, on this worker and on others. */
async function follow(api: ConnectApi, signal: AbortSignal, context: ToolContext): Promise<void> {
  const { clock } = context.world
  const changes = new Changes(clock)
  let problem: string | undefined
  for (;;) {
    let lines: string[]
    try {
      lines = changes.linesFor(await api.all())
      if (problem !== undefined) lines.unshift('the cluster answers again')
      problem = undefined
    } catch (error) {
      if (signal.aborted) return
      if (!(error instanceof ToolFailure)) throw error
      lines = problem === undefined ? [`waiting for the cluster: ${error.message}`] : []
      problem = error.message
    }
    const time = dateAt(clock.now()).toISOString()
    if (signal.aborted) return
    for (const line of lines) context.print(context.shown(`${time} ${line}`))
    await new Promise<void>((resolve) => {
      const timer = clock.after(LOOK_MS, resolve)
      signal.onabort = () => resolve(void timer.cancel())
    })
  }
}
