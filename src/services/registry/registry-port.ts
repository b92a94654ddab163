import type { Endpoint } from '../../base/host-port.ts'
import { reachableHostPort } from '../../base/host-port.ts'
import { version } from '../../base/version.ts'
import { type ClientProperties, clientSettings } from '../../client/client-settings.ts'
import { dialWith } from '../../client/dial.ts'
import { KafkaClient } from '../../client/kafka-client.ts'
import type { Listener, Logger, TlsServerSettings } from '../../env/env.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { readConfigFile } from '../../env/node/config-file.ts'
import { type HttpHead, type HttpServer, serveHttp } from '../../env/node/http-server.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { isChange, refusalFor, respond } from './http-api.ts'
import { Registry } from './registry.ts'
import { SchemaLog } from './schema-log.ts'
import { StoredSchemas } from './stored-schemas.ts'

export interface RegistryPortOptions {
  /** Address to listen on. */
  readonly host: string
  /** 0 for any free port. */
  readonly port: number
  /** The broker in this process. */
  readonly broker: Endpoint
  /**
   * Set if the address that the broker advertises may lead nowhere from here, as in a container.
   */
  readonly brokerId?: number
  /** How to connect to the brokers, in the properties of Kafka's clients. */
  readonly client: ClientProperties
  readonly logger: Logger
  /** Without it, everybody may do everything. */
  readonly access?: RegistryAccess
  /** Serves HTTPS. */
  readonly tls?: TlsServerSettings | undefined
}

/** Whether the client may read or change schemas. `unknown` if it must log in first. */
export type RegistryAccess = (
  client: Pick<HttpHead, 'authorization' | 'certificate' | 'remoteAddress'>,
  isChange: boolean,
) => Promise<'allowed' | 'forbidden' | 'unknown'>

const TOPIC = '_schemas'
const PATIENCE_MS = 10_000

/**
 * A Schema Registry over HTTP, on a port of its own, which keeps its schemas in the cluster of a
 * broker.
 */
export class RegistryPort implements Listener {
  readonly url: string
  readonly host: string
  readonly #cluster: KafkaClient
  readonly #log: SchemaLog
  readonly #http: HttpServer

  /**
   * Rejects with `NetworkError` if the port is not available, with `TlsError`, and with
   * `ClientSettingsError`.
   */
  static async open(options: RegistryPortOptions): Promise<RegistryPort> {
    const { host, port, broker, brokerId, client, logger, access, tls } = options
    const address = reachableHostPort(broker.host, broker.port)
    const settings = await clientSettings(
      new Map([...client, ['bootstrap.servers', address]]),
      readConfigFile,
      { clientId: 'schema-registry', softwareVersion: version, timeoutMs: PATIENCE_MS },
    )
    const [local] = settings.bootstrap
    const world = {
      clock: new NodeClock(),
      network: new NodeNetwork({ logger: quietLogger }),
      random: new NodeRandom(),
    }
    const cluster = new KafkaClient({
      world,
      settings,
      dial: (node) =>
        dialWith(world, settings)(node.id === brokerId && local !== undefined ? local : node),
    })
    const state = new StoredSchemas()
    const log = new SchemaLog({ cluster, topic: TOPIC, state })
    const registry = new Registry({ clock: cluster.world.clock, log, stored: state })
    const clusterId = async () => (await cluster.metadata([])).clusterId ?? ''
    const http = await serveHttp(
      host,
      port,
      (request) => respond(request, registry, { version, clusterId }),
      (error) => logger.error({ err: error }, 'the schema registry failed'),
      { tls, refusal: access && (async (head) => refusalFor(await access(head, isChange(head)))) },
    )
    const url = `http${tls === undefined ? '' : 's'}://${reachableHostPort(host, http.port)}`
    return new RegistryPort(url, host, cluster, log, http)
  }

  private constructor(
    url: string,
    host: string,
    cluster: KafkaClient,
    log: SchemaLog,
    http: HttpServer,
  ) {
    this.url = url
    this.host = host
    this.#cluster = cluster
    this.#log = log
    this.#http = http
  }

  get port(): number {
    return this.#http.port
  }

  renewTls(settings: TlsServerSettings): void {
    this.#http.renewTls(settings)
  }

  /** Reads everything again. Needed when the broker got other data under the same topic. */
  forget(): void {
    this.#log.forget()
  }

  async close(): Promise<void> {
    await this.#http.close()
    this.#cluster.close()
  }
}
