import { normalize } from 'node:path'
import { type ComposeRequest, planCompose } from '../../../../src/cli/compose/plan.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { listenersOf } from '../../../../src/config/listeners.ts'
import { type Network, NetworkError } from '../../../../src/env/env.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'

/** Free ports are numbered from this one on. */
export const FREE = 60_000
export const IN_USE = 7_777

/** A network that opens nothing, so that the files of these tests can have the usual ports. */
function paperNetwork(): Network {
  let next = FREE
  return {
    listen: async (_, port) => {
      if (port === IN_USE) throw new NetworkError('EADDRINUSE', 'in use')
      return { port: port || next++, close: async () => {} }
    },
    connect: () => Promise.reject(new NetworkError('ECONNREFUSED', 'refused')),
  }
}

export interface Surroundings extends Partial<ComposeRequest> {
  /** The other files, by their paths. */
  readonly files?: Readonly<Record<string, string | Buffer>>
  readonly variables?: Readonly<Record<string, string>>
}

/** Plans the file /app/compose.yaml, in which `%` stands for a dollar sign. */
export async function planned(text: string | Buffer, surroundings: Surroundings = {}) {
  const { files = {}, variables = {}, ...request } = surroundings
  const all = new Map(Object.entries({ '/app/compose.yaml': text, ...files }))
  const readFile = (path: string) => {
    const content = all.get(normalize(path))
    if (content === undefined) throw Object.assign(new Error('no file'), { code: 'ENOENT' })
    return typeof content === 'string' ? Buffer.from(content.replaceAll('%', '$')) : content
  }
  const listFolder = (path: string) => {
    const folder = normalize(`${path}/`)
    const below = [...all.keys()].filter((it) => it.startsWith(folder))
    return below.length === 0
      ? undefined
      : below.map((it) => it.slice(folder.length).split('/')[0]!)
  }
  const usual = {
    optionSettings: [],
    set: [],
    services: [],
    topics: [],
    portOf: () => 0,
    isOneCluster: false,
  }
  const { clusters, notes } = await planCompose(
    { composeFiles: ['/app/compose.yaml'], ...usual, ...request },
    {
      readFile,
      listFolder,
      variables,
      network: paperNetwork(),
      random: new NodeRandom(),
      clock: new NodeClock(),
    },
  )
  const cluster = clusters[0]!
  const configs = cluster.nodes.map(({ settings }) => new BrokerConfig(settings))
  const config = configs[0]!
  const listeners = listenersOf(config)
    .filter(({ internal }) => !internal)
    .map(({ name, securityProtocol, host, port }) => `${name} ${securityProtocol} ${host}:${port}`)
  const ids = clusters.map(({ nodes }) => nodes.map(({ id }) => id))
  const bootstrapServers = cluster.nodes.flatMap((it) => it.bootstrapServer ?? []).join()
  return {
    ...cluster,
    bootstrapServers,
    clusters,
    ids,
    configs,
    config,
    listeners,
    notes: notes.join('\n'),
  }
}

/** Returns a file with the service `kafka`, which has these further lines. */
export function kafka(...lines: readonly string[]): string {
  const image = lines.some((line) => /^(image|build):/.test(line)) ? [] : ['image: apache/kafka']
  return ['services:', '  kafka:', ...[...image, ...lines].map((line) => `    ${line}`), ''].join(
    '\n',
  )
}
