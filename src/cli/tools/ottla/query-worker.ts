import { logsIn } from '../../../client/client-settings.ts'
import { ConfigError } from '../../../config/config-error.ts'
import { duckDbProblem } from '../../../services/sql/engine/duckdb.ts'
import { UsageError } from '../../usage-error.ts'
import { ToolFailure } from '../tool-failure.ts'
import { type Command, pairsOf } from './command.ts'
import { hostOptions, listeningHost, loggingTo, serveUntilStopped } from './standalone.ts'

const DEFAULT_PORT = 8084

export const worker: Command = {
  words: '',
  wordCount: [0, 0],
  summary: 'run the SQL service without a broker, for any Kafka cluster',
  options: {
    port: { argument: 'PORT', doc: `port of the service, 0 for any (default: ${DEFAULT_PORT})` },
    ...hostOptions,
    'metrics-port': { argument: 'PORT', doc: 'serve /metrics for Prometheus' },
    set: { argument: 'KEY=VALUE', doc: 'a key such as ottla.sql.memory.bytes; repeatable' },
  },
  async run(client, options, context) {
    const risk = logsIn(client.settings) ? "read and write with this command's login" : undefined
    const host = listeningHost(options, risk, [
      'ottla serve --with sql                  so that each caller logs in',
    ])
    const problem = duckDbProblem()
    if (problem !== undefined) throw new ToolFailure(problem)
    const settings = [...pairsOf(options.all('set'))]
    await client.withRetries(() => client.nodes())
    const { startStandalone } = await import('../../../launch/service-host.ts')
    const server = await startStandalone('sql', {
      host,
      port: options.number('port') ?? DEFAULT_PORT,
      metricsPort: options.number('metrics-port'),
      client: client.settings,
      settings: settings.map(([key, value]) => ({ key, value, source: '--set' })),
      ...loggingTo(context),
    }).catch((error: unknown) => {
      throw error instanceof ConfigError ? new UsageError(error.message) : error
    })
    const [first] = client.settings.bootstrap
    context.print(`SQL service for ${first?.host}:${first?.port}: ${server.urls.sql}`)
    context.print(`Use it with: ottla query list --service ${server.urls.sql}`)
    if (server.metricsUrl !== undefined) context.print(`Metrics: ${server.metricsUrl}`)
    return serveUntilStopped(server, context)
  },
}
