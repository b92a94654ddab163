import { errorText } from '../../../base/error-text.ts'
import { ConsoleServer } from '../../../services/console/console-server.ts'
import { RecordDecoder } from '../../../services/registry/record-decoder.ts'
import type { Noun } from './command.ts'

const DEFAULT_HOST = '127.0.0.1'
const DEFAULT_PORT = 8080

export const webConsole: Noun = {
  summary: 'look into a cluster with a browser',
  examples: [
    ['ottla console', 'the cluster at localhost:9092'],
    ['ottla console -b kafka.example.com:9092 --port 8081', 'any other, also of Apache Kafka'],
  ],
  commands: {
    '': {
      words: '',
      wordCount: [0, 0],
      summary: 'serve a web page with the topics, records and groups of a cluster',
      options: {
        port: { argument: 'PORT', doc: `port of the page, 0 for any (default: ${DEFAULT_PORT})` },
        host: { argument: 'HOST', doc: `address to listen on (default: ${DEFAULT_HOST})` },
      },
      async run(cluster, given, { terminal, print }) {
        // Only the bundler can load it, and only this command needs it.
        const { default: page } = await import('../../../services/console/page/index.html')
        const decoder = new RecordDecoder(cluster)
        const server = await ConsoleServer.open({
          cluster,
          toJson: (bytes) => decoder.toJson(bytes),
          host: given.one('host') ?? DEFAULT_HOST,
          port: given.number('port') ?? DEFAULT_PORT,
          page,
          failed: (error) => terminal.complain(`ottla: unexpected failure: ${errorText(error)}\n`),
        })
        const [first] = cluster.settings.bootstrap
        print(`Console of ${first?.host}:${first?.port}: ${server.url}`)
        print('Press Ctrl-C to stop.')
        await new Promise<void>((resolve) => terminal.onStop(resolve))
        await server.close()
        return undefined
      },
    },
  },
}
