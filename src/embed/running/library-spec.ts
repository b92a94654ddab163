// Turns the options of `startBroker` and `startCluster` into the description of a cluster.

import { commandLineSetting, withOldNames } from '../../config/settings.ts'
import { userSettings } from '../../config/users.ts'
import { machineNow } from '../../env/node/clock.ts'
import { environmentVariables } from '../../env/node/process/variables.ts'
import { type ClusterSpec, ENTRIES } from '../../launch/cluster-spec.ts'
import { LOOPBACK } from '../../launch/node-settings.ts'
import type { StartClusterOptions } from '../contract/contract.ts'
import type { Init } from '../init/init-host.ts'
import { declaredSettings } from '../options/gateway-options.ts'
import { servicesIn } from '../options/service-options.ts'
import { testSettings } from '../options/test-defaults.ts'
import { declaredTopic } from '../view/topics.ts'

/** Short timeouts, so that a cluster notices quickly when a node fails. */
const CLUSTER_DEFAULTS: Readonly<Record<string, string>> = {
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
  'broker.heartbeat.interval.ms': '200',
  'broker.session.timeout.ms': '1500',
  'controller.quorum.election.timeout.ms': '300',
  'controller.quorum.election.backoff.max.ms': '50',
  'controller.quorum.fetch.timeout.ms': '800',
}

/** An application with the registry of the shell then meets unknown ids, and not other schemas. */
const FIRST_OWN_SCHEMA_ID = '1000000'

/** Describes a cluster of `brokers` nodes, or a broker if that option is missing. */
export async function librarySpec(
  options: StartClusterOptions,
  init: Init | undefined,
): Promise<ClusterSpec> {
  const { brokers, storage = 'memory', users = [], racks = [], topics = [] } = options
  const entry = brokers === undefined ? ENTRIES.startBroker : ENTRIES.startCluster
  const source = entry.name
  const { host = LOOPBACK, port = 0, settings } = propertiesOf(options, source)
  const usesOtherRegistry = !options.schemaRegistry && environmentVariables()['SCHEMA_REGISTRY_URL']
  const defaults = Object.entries({
    ...testSettings(options),
    ...declaredSettings(options),
    ...(usesOtherRegistry && { 'ottla.schema.registry.first.id': FIRST_OWN_SCHEMA_ID }),
    'ottla.storage': storage === 'memory' ? 'memory' : 'disk',
    ...(brokers !== undefined && clusterDefaults(brokers, options.replicationFactor)),
  }).map(([key, value]) => ({ key, value, source }))
  return {
    entry,
    nodes: brokers ?? 1,
    host,
    port,
    racks,
    dataDir: storage === 'memory' ? undefined : storage.dir,
    isInMemory: storage === 'memory',
    certificate: options.tls ? await ownCertificate(host, settings) : undefined,
    hasUsers: users.length > 0,
    services: servicesIn(options).map((service) => ({ service, source })),
    defaults: users.length > 0 ? [...defaults, ...userSettings(users, source)] : defaults,
    settings,
    topics: topics.map(declaredTopic),
    init,
  }
}

/** Parses the properties. The former keys `port` and `host.name` stand for those options. */
function propertiesOf({ properties = {}, host, port }: StartClusterOptions, source: string) {
  const all = Object.entries(properties).map(([key, value]) =>
    commandLineSetting(`${key}=${value}`, source),
  )
  const givenAs = (name: string) => all.find(({ key }) => key === name)?.value || undefined
  if (givenAs('listeners') !== undefined) return { host, port, settings: withOldNames(all) }
  const place = { host: host ?? givenAs('host.name'), port: port ?? Number(givenAs('port') ?? 0) }
  // The library chooses the listener, which the former keys would put on all interfaces, or on 9092.
  const own = { key: 'port', value: String(place.port), source }
  const settings = withOldNames([...all, own]).filter(({ key }) => key !== 'listeners')
  const overruled = all.filter(({ key }) =>
    key === 'port' ? port !== undefined : key === 'host.name' && host !== undefined,
  )
  return { ...place, settings: [...settings, ...overruled] }
}

function clusterDefaults(count: number, replicas: number | undefined): Record<string, string> {
  if (count < 1) throw new RangeError('a cluster needs at least 1 node')
  if (replicas === undefined) return CLUSTER_DEFAULTS
  if (replicas < 1 || replicas > count) {
    throw new RangeError(`startCluster: replicationFactor must be from 1 to the ${count} nodes`)
  }
  return {
    ...CLUSTER_DEFAULTS,
    'default.replication.factor': String(replicas),
    // One replica in sync is enough, so that a topic with two stays writable when one fails.
    ...(replicas < 3 && { 'min.insync.replicas': '1' }),
  }
}

async function ownCertificate(host: string, settings: ClusterSpec['settings']) {
  // The module is imported on demand, since few tests use TLS.
  const { selfSigned } = await import('../../security/self-signed.ts')
  const names = [...new Set([host, 'localhost', '127.0.0.1', '::1'])]
  // A cipher suite of TLS 1.2 names the type of the key, and most lists of them are for RSA.
  const needsRsa = settings.some(
    ({ key, value }) => key.endsWith('ssl.cipher.suites') && !value.includes('ECDSA'),
  )
  // Clients check the certificate by the machine's clock.
  return selfSigned(names, machineNow(), needsRsa ? 'rsa' : 'ec')
}
