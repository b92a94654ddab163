import { startWorker } from '../../../src/env/node/process/worker-process.ts'
import type { EndUser } from '../../../src/http/listener-security.ts'
import { standaloneContext } from '../../../src/launch/standalone.ts'
import { serviceNamed } from '../../../src/launch/table.ts'
import { Connectors } from '../../../src/services/connect/runtime/connectors.ts'
import { clusterClient } from '../../cluster-client.ts'
import { plugins } from './plugins.ts'

export interface NodeOptions {
  readonly servers: string
  readonly script: string
  readonly settings?: Readonly<Record<string, string>>
  /** With this, it acts as a single broker would for that user. */
  readonly user?: EndUser
  /** Other owners and editors. */
  readonly others?: readonly EndUser[]
}

/** Runs connectors as `ottla connect` does, without the REST API. */
export async function connectNode(options: NodeOptions) {
  const { servers, script, settings = {}, user, others = [] } = options
  const client = await clusterClient(servers, { timeoutMs: 30_000 })
  const log: string[] = []
  const inform = (fields: object, message: string) =>
    log.push(`${message} ${JSON.stringify(fields)}`)
  const all = {
    'ottla.connect.key.converter': 'StringConverter',
    'ottla.connect.value.converter': 'StringConverter',
    ...settings,
  }
  const { clients: _, ...context } = standaloneContext(serviceNamed('connect'), {
    ...{ host: '127.0.0.1', port: 0, client: client.settings, inform, warn: inform },
    settings: Object.entries(all).map(([key, value]) => ({ key, value, source: 'test' })),
    failed: (error) => log.push(String(error)),
  })
  const named = (name: string) => others.find(({ principal }) => principal.name === name)
  const connectors = new Connectors(
    {
      ...context,
      ...(user && { isStandalone: false, userOf: ({ name }) => named(name) ?? user }),
      startWorker,
      client: (clientId) => client.fork(clientId),
    },
    { host: '127.0.0.1', worker: { plugins, script } },
  )
  return { connectors, client, log, close: () => connectors.close().finally(() => client.close()) }
}
