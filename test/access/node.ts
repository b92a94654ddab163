import { tmpdir } from 'node:os'
import { createAcls } from '../../src/client/acls.ts'
import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { SERVICES } from '../../src/launch/table.ts'
import {
  type Acl,
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../src/security/acls/acl.ts'
import { clusterClient } from '../cluster-client.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { OF_DEVICES, passwordOf } from './callers.ts'

/** The line with which a port tells the debug log what it serves. */
export interface OpenPort {
  readonly api: string
  readonly url: string
  readonly routes: readonly string[]
}

export interface SecuredNode {
  /** Of the super user. */
  readonly client: KafkaClient
  readonly clusterId: string
  readonly kafkaPort: number
  readonly eventHubsPort: number
  readonly httpPorts: readonly OpenPort[]
  close(): Promise<void>
}

const UNCONFINED = ['stranger', 'reader', 'wildcard', 'operator', 'deleted']
const CONFIGURED = ['admin', 'device', ...UNCONFINED.filter((user) => user !== 'deleted')]
const NAMED = ['TOPIC', 'GROUP', 'TRANSACTIONAL_ID'] as const
const ON_CLUSTER = ['ALTER', 'ALTER_CONFIGS', 'CREATE', 'DELETE'] as const

const ACLS = [
  ...NAMED.map((type) => allow('device', 'ALL', type, OF_DEVICES, PatternType.PREFIXED)),
  allow('reader', 'READ', 'TOPIC', '*'),
  allow('reader', 'READ', 'GROUP', '*'),
  ...['wildcard', 'operator', 'deleted'].flatMap((user) =>
    NAMED.map((type) => allow(user, 'ALL', type, '*')),
  ),
  ...ON_CLUSTER.map((operation) => allow('operator', operation, 'CLUSTER', CLUSTER_NAME)),
  // Deleting a user removes no ACLs.
  allow('deleted', 'ALL', 'CLUSTER', CLUSTER_NAME),
]

/** Runs `ottla serve` on loopback with every port. MQTT has routes to `deviceTopics`. */
export async function startSecuredNode(deviceTopics: readonly string[]): Promise<SecuredNode> {
  const settings = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
    'ottla.sasl.users': CONFIGURED.map((user) => `${user}:${passwordOf(user)}`).join(),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    'delegation.token.secret.key': 'key',
    'connection.failed.authentication.delay.ms': 0,
    'group.initial.rebalance.delay.ms': 0,
    'ottla.mqtt.device.topics': 'devices/%u/#',
    'ottla.mqtt.unconfined.users': UNCONFINED.map((user) => `User:${user}`).join(';'),
    'ottla.mqtt.routes': deviceTopics.map((topic) => `${topic}/#=${topic}`).join(),
    'ottla.client.telemetry.enable': true,
    'ottla.console.write': true,
    'ottla.metrics.port': 0,
    ...Object.fromEntries(SERVICES.map(({ portKey }) => [portKey, 0])),
  }
  const options = Object.entries(settings).flatMap((entry) => ['--set', entry.join('=')])
  const argv = ['serve', '--memory', '--admin-port', '0', '--log-level', 'debug', ...options]
  const serve = new OttlaProcess(argv, tmpdir())
  const stop = async () => {
    serve.process.kill()
    await serve.end()
  }
  try {
    const [address = ''] = (await serve.ready()).addresses
    const lines = serve.stdout.match(/^\{.*\}$/gm)?.map((line) => JSON.parse(line)) ?? []
    const login = {
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'PLAIN',
      'sasl.username': 'admin',
      'sasl.password': passwordOf('admin'),
    }
    const client = await clusterClient(address, { timeoutMs: 30_000, login })
    await createAcls(client, ACLS)
    const { port } = new URL(lines.find(({ msg }) => msg === 'ready').eventHubs)
    return {
      client,
      clusterId: (await client.metadata([])).clusterId ?? '',
      kafkaPort: Number(address.split(':')[1]),
      eventHubsPort: Number(port),
      // The gateway for Event Hubs does not know which port the broker has got.
      httpPorts: lines
        .filter(({ msg }) => msg === 'an HTTP port is open')
        .map((open) => ({ ...open, url: open.url.replace(/:0$/, `:${port}`) })),
      close: () => {
        client.close()
        return stop()
      },
    }
  } catch (error) {
    await stop()
    throw error
  }
}

function allow(
  user: string,
  operation: keyof typeof Operation,
  type: keyof typeof ResourceType,
  resourceName: string,
  patternType: PatternType = PatternType.LITERAL,
): Acl {
  return {
    principal: `User:${user}`,
    host: '*',
    operation: Operation[operation],
    permissionType: Permission.ALLOW,
    resourceType: ResourceType[type],
    resourceName,
    patternType,
  }
}
