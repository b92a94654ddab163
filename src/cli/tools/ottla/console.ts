import { logsIn } from '../../../client/client-settings.ts'
import type { ClientCommand } from './command.ts'
import { hostOptions, listeningHost, loggingTo, serveUntilStopped } from './standalone.ts'

const DEFAULT_PORT = 8080

export const command: ClientCommand = {
  examples: [
    ['ottla console', 'the cluster at localhost:9092'],
    ['ottla console -b kafka.example.com:9092 --port 8081', 'any other, also of Apache Kafka'],
    ['ottla console --write', 'also produce, reset offsets and change topics'],
  ],
  commands: {
    '': {
      words: '',
      wordCount: [0, 0],
      summary: 'serve a web page with the topics, records and groups of a cluster',
      options: {
        port: { argument: 'PORT', doc: `port of the page, 0 for any (default: ${DEFAULT_PORT})` },
        ...hostOptions,
        write: { doc: 'allow changes; visitors from other machines log in to the cluster' },
        'allowed-hosts': {
          argument: 'NAME,…',
          doc: 'names of the page besides localhost, as behind a proxy',
        },
        'allowed-origins': { argument: 'URL,…', doc: 'other sites whose pages may read its data' },
      },
      async run(client, options, context) {
        const { print } = context
        const hasClusterLogins = options.has('write') && client.settings.sasl !== undefined
        const lendsLogin = logsIn(client.settings) && !hasClusterLogins
        const risk = lendsLogin ? "read records with this command's login" : undefined
        const host = listeningHost(options, risk, [
          'ottla serve --with console              so that each visitor logs in',
          ...(client.settings.sasl
            ? ['--write                                 for the same, and changes, on any cluster']
            : []),
        ])
        const { startStandalone } = await import('../../../launch/service-host.ts')
        const server = await startStandalone('console', {
          host,
          hasClusterLogins,
          port: options.number('port') ?? DEFAULT_PORT,
          client: client.settings,
          settings: [
            ...(['origins', 'hosts'] as const).map((kind) => ({
              key: `ottla.http.allowed.${kind}`,
              value: options.one(`allowed-${kind}`) ?? '',
              source: `--allowed-${kind}`,
            })),
            { key: 'ottla.console.write', value: String(options.has('write')), source: '--write' },
          ],
          ...loggingTo(context),
        })
        const [first] = client.settings.bootstrap
        print(`Console of ${first?.host}:${first?.port}: ${server.urls.console}`)
        if (options.has('write')) print('It can change the cluster, and lists each change here.')
        return serveUntilStopped(server, context)
      },
    },
  },
}
