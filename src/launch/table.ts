import type { BrokerConfig } from '../config/broker-config.ts'
import type { BrokerKey } from '../config/keys.ts'
import type { StartService } from '../services/service.ts'

export interface ServiceRow {
  /** The service's name, as `--with` and the banner use it. */
  readonly name: string
  /** The service runs if this key is set. */
  readonly portKey: BrokerKey
  /** The port that `--with` gives the service. */
  readonly usualPort: number
  /** The port on the first node of a local cluster, if it is not `usualPort`. */
  readonly clusterPort?: number
  /** The key that names the listener whose security the service has. */
  readonly listenerKey: BrokerKey
  /** The key that names a file with a login for other nodes, in place of this node's own. */
  readonly propertiesKey?: BrokerKey
  /**
   * The option of `startBroker` and `startCluster`, and the field of the log line `ready`. With
   * `Url` appended, it is the property that has the address.
   */
  readonly option: string
  /** The environment variable in which `ottla run` exports the service's address. */
  readonly urlVariable: string
  /** Loads the service. Only `service-host.ts` may call it: other bundles lack the services. */
  readonly load: () => Promise<{ readonly start: StartService }>
}

/** All services and gateways. They start in this order, and stop in the opposite one. */
export const SERVICES = [
  {
    name: 'registry',
    portKey: 'ottla.schema.registry.port',
    usualPort: 8081,
    listenerKey: 'ottla.schema.registry.listener',
    propertiesKey: 'ottla.schema.registry.properties',
    option: 'schemaRegistry',
    urlVariable: 'SCHEMA_REGISTRY_URL',
    load: () => import('../services/registry/service.ts'),
  },
  {
    name: 'console',
    portKey: 'ottla.console.port',
    usualPort: 8080,
    listenerKey: 'ottla.console.listener',
    option: 'console',
    urlVariable: 'OTTLA_CONSOLE_URL',
    load: () => import('../services/console/service.ts'),
  },
  {
    name: 'http',
    portKey: 'ottla.http.port',
    usualPort: 8082,
    listenerKey: 'ottla.http.listener',
    option: 'http',
    urlVariable: 'OTTLA_HTTP_URL',
    load: () => import('../gateways/http/service.ts'),
  },
  {
    name: 'sql',
    portKey: 'ottla.sql.port',
    usualPort: 8084,
    listenerKey: 'ottla.sql.listener',
    option: 'sql',
    urlVariable: 'OTTLA_SQL_URL',
    load: () => import('../services/sql/service.ts'),
  },
  {
    name: 'connect',
    portKey: 'ottla.connect.port',
    usualPort: 8083,
    listenerKey: 'ottla.connect.listener',
    option: 'connect',
    urlVariable: 'OTTLA_CONNECT_URL',
    load: () => import('../services/connect/service.ts'),
  },
  {
    name: 'kinesis',
    portKey: 'ottla.kinesis.port',
    usualPort: 4567,
    listenerKey: 'ottla.kinesis.listener',
    option: 'kinesis',
    urlVariable: 'AWS_ENDPOINT_URL_KINESIS',
    load: () => import('../gateways/kinesis/service.ts'),
  },
  {
    name: 'pubsub',
    portKey: 'ottla.pubsub.port',
    usualPort: 8085,
    listenerKey: 'ottla.pubsub.listener',
    option: 'pubsub',
    urlVariable: 'PUBSUB_EMULATOR_HOST',
    load: () => import('../gateways/pubsub/service.ts'),
  },
  {
    name: 'mqtt',
    portKey: 'ottla.mqtt.port',
    usualPort: 1883,
    listenerKey: 'ottla.mqtt.listener',
    option: 'mqtt',
    urlVariable: 'MQTT_URL',
    load: () => import('../gateways/mqtt/service.ts'),
  },
  {
    name: 'eventhubs',
    portKey: 'ottla.eventhubs.port',
    usualPort: 9093,
    // The usual port, 9093, is the Kafka port of the cluster's second node.
    clusterPort: 9193,
    listenerKey: 'ottla.eventhubs.listener',
    option: 'eventHubs',
    urlVariable: 'EVENTHUB_BOOTSTRAP_SERVERS',
    load: () => import('../gateways/event-hubs/service.ts'),
  },
] as const satisfies readonly ServiceRow[]

export type Service = (typeof SERVICES)[number]

export type ServiceUrls = { readonly [Name in Service['name']]?: string | undefined }

export function serviceNamed(name: Service['name']): Service {
  const service = SERVICES.find((each) => each.name === name)
  if (service === undefined) throw new RangeError(`${name} is not a service`)
  return service
}

export function enabledServices(config: BrokerConfig): readonly Service[] {
  return SERVICES.filter(({ portKey }) => config.get(portKey) !== null)
}

/** Returns the addresses under other names, such as those of variables. */
export function urlsBy(
  nameOf: (service: Service) => string,
  urls: ServiceUrls,
): Record<string, string> {
  return Object.fromEntries(
    SERVICES.flatMap((service) => {
      const url = urls[service.name]
      return url === undefined ? [] : [[nameOf(service), url]]
    }),
  )
}
