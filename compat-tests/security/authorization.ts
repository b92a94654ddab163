/**
 * Sends the same requests to Ottla and to Apache Kafka, as users who lack one permission, have only
 * one, or have all or none, and prints every difference in what is refused: node
 * compat-tests/security/authorization.ts [api…]
 */
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { BrokerConnection } from '../../src/client/broker-connection.ts'
import { clientSettings } from '../../src/client/client-settings.ts'
import { NodeClock } from '../../src/env/node/clock.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { NodeRandom } from '../../src/env/node/random.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../src/security/acls/acl.ts'
import { BrokerProcess } from '../servers/broker-process.ts'
import { kafkaProcess } from '../servers/kafka-process.ts'
import { ottlaMain, startOrCleanUp } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import { type AuthorizationCase, authorizationCases } from './authorization-cases.ts'

interface Right {
  readonly resourceType: number
  readonly resourceName: string
  readonly operation: number
}

const { TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID } = ResourceType
const { READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE } = Operation
const { CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE } = Operation
const configs = [DESCRIBE_CONFIGS, ALTER_CONFIGS]
const rightsTo = (resourceType: number, resourceName: string, operations: readonly number[]) =>
  operations.map((operation): Right => ({ resourceType, resourceName, operation }))
const rights: readonly Right[] = [
  ...rightsTo(TOPIC, 't', [READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, ...configs]),
  ...rightsTo(TOPIC, 'gone', [DELETE, DESCRIBE]),
  ...rightsTo(TOPIC, 'new', [CREATE]),
  ...rightsTo(GROUP, 'g', [READ, DESCRIBE, DELETE, ...configs]),
  ...rightsTo(GROUP, 'gone', [DELETE]),
  ...rightsTo(TRANSACTIONAL_ID, 'x', [WRITE, DESCRIBE]),
  ...rightsTo(CLUSTER, 'kafka-cluster', [
    ...[CREATE, ALTER, DESCRIBE, CLUSTER_ACTION, IDEMPOTENT_WRITE, ...configs],
  ]),
]

/** A user with only one permission, or with all but one. */
interface User {
  readonly name: string
  readonly means: string
  readonly only?: Right
  readonly lacks?: Right
}

const nameOf = (codes: object, code: number) =>
  Object.entries(codes).find(([, each]) => each === code)?.[0] ?? String(code)
const printed = ({ resourceType, resourceName, operation }: Right) =>
  `${nameOf(Operation, operation)} on ${nameOf(ResourceType, resourceType)} ${resourceName}`
const users: readonly User[] = [
  { name: 'none', means: 'no right' },
  { name: 'all', means: 'all rights' },
  ...rights.map((only, n) => ({ name: `only${n}`, means: `only ${printed(only)}`, only })),
  ...rights.map((lacks, n) => ({ name: `lacks${n}`, means: `all but ${printed(lacks)}`, lacks })),
]

const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required ${users
  .map(({ name }) => `user_${name}="secret"`)
  .join(' ')};`
const world = {
  clock: new NodeClock(),
  random: new NodeRandom(),
  network: new NodeNetwork({ logger: quietLogger }),
}

async function connect(port: number, user?: string): Promise<BrokerConnection> {
  const login = [
    ['security.protocol', 'SASL_PLAINTEXT'],
    ['sasl.mechanism', 'PLAIN'],
    ['sasl.username', user ?? ''],
    ['sasl.password', 'secret'],
  ] as const
  const properties = new Map<string, string>([
    ['bootstrap.servers', `127.0.0.1:${port}`],
    ['request.timeout.ms', '10000'],
    ...(user === undefined ? [] : login),
  ])
  const defaults = { clientId: 'authorization', softwareVersion: '1', timeoutMs: 60_000 }
  const noFile = (path: string) => {
    throw new Error(`nobody needs ${path}`)
  }
  const settings = await clientSettings(properties, noFile, defaults)
  return BrokerConnection.open(world, { host: '127.0.0.1', port }, settings)
}

interface Subject {
  readonly server: BrokerProcess
  readonly port: number
}

async function start(kind: 'ottla' | 'kafka'): Promise<Subject> {
  const folder = mkdtempSync(join(tmpdir(), `authorization-${kind}-`))
  const [port, plainPort, controllerPort] = [await freePort(), await freePort(), await freePort()]
  const properties = {
    'process.roles': 'broker,controller',
    'node.id': '1',
    'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
    'controller.listener.names': 'CONTROLLER',
    listeners: `PLAINTEXT://127.0.0.1:${plainPort},SASL_PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config': jaas,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'offsets.topic.num.partitions': '1',
    'offsets.topic.replication.factor': '1',
    'transaction.state.log.num.partitions': '1',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
    'log.dirs': join(folder, 'data'),
  }
  const settings = Object.entries(properties).flatMap(([key, value]) => [
    '--set',
    `${key}=${value}`,
  ])
  const server =
    kind === 'kafka'
      ? kafkaProcess({
          ...{ properties, port: plainPort, folder },
          ...{ clusterId: 'T3R0bGFDb21wYXRUZXN0cw', heap: '512M' },
        })
      : new BrokerProcess({
          ...{ kind, command: process.execPath, arguments: [ottlaMain, 'serve', ...settings] },
          ...{ port: plainPort, folder, dataDirectory: properties['log.dirs'] },
        })
  await startOrCleanUp(server)
  await prepare(plainPort)
  return { server, port }
}

/** Creates the topic, the ACLs and the coordinators. */
async function prepare(port: number): Promise<void> {
  const connection = await connect(port)
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  await connection.request('CreateTopics', { topics: [topic], timeoutMs: 30_000 })
  const rule = (user: string, permissionType: number, right: Right) => ({
    ...{ ...right, permissionType, principal: `User:${user}`, host: '*' },
    resourcePatternType: PatternType.LITERAL,
  })
  const everything = [TOPIC, GROUP, TRANSACTIONAL_ID, CLUSTER].map((resourceType) => ({
    resourceType,
    resourceName: resourceType === CLUSTER ? 'kafka-cluster' : '*',
    operation: Operation.ALL,
  }))
  const creations = users.flatMap(({ name, only, lacks }) => {
    if (only !== undefined) return [rule(name, Permission.ALLOW, only)]
    if (name === 'none') return []
    const allowed = everything.map((right) => rule(name, Permission.ALLOW, right))
    return lacks === undefined ? allowed : [...allowed, rule(name, Permission.DENY, lacks)]
  })
  const { results } = await connection.request('CreateAcls', { creations })
  if (results.some(({ errorCode }) => errorCode !== 0)) throw new Error('an ACL was refused')
  for (const [keyType, key] of [
    [0, 'g'],
    [1, 'x'],
  ] as const) {
    await until(`the coordinator of ${key}`, async () => {
      const found = await connection.request('FindCoordinator', { keyType, coordinatorKeys: [key] })
      return found.coordinators[0]?.errorCode === 0
    })
  }
  connection.close()
}

const REFUSALS = new Set([29, 30, 31, 53, 65])

/**
 * Returns what a response reveals about permissions: authorization errors, authorized operations,
 * and visible topics.
 */
function verdictOf(response: unknown): string {
  const found = new Set<string>()
  const look = (value: unknown, path: string) => {
    if (Array.isArray(value)) {
      for (const each of value) look(each, path)
    } else if (typeof value === 'object' && value !== null && !Buffer.isBuffer(value)) {
      for (const [name, part] of Object.entries(value)) look(part, `${path}.${name}`)
    } else if (/errorCode$/i.test(path) && REFUSALS.has(Number(value))) {
      found.add(String(value))
    } else if (/AuthorizedOperations$/.test(path) && Number(value) >= 0) {
      found.add(`operations ${value}`)
    } else if (path === '.topics.name' && value === 't') {
      found.add('sees t')
    }
  }
  look(response, '')
  return [...found].sort().join(', ') || 'allowed'
}

async function verdicts(
  port: number,
  user: string,
  cases: readonly AuthorizationCase[],
): Promise<string[]> {
  let connection = await connect(port, user)
  const found: string[] = []
  for (const { name, request } of cases) {
    if (!connection.isOpen) connection = await connect(port, user)
    try {
      found.push(verdictOf(await connection.request(name, request)))
    } catch (error) {
      found.push(error instanceof Error ? `no answer: ${error.name}` : String(error))
    }
  }
  connection.close()
  return found
}

const wanted = process.argv.slice(2)
const cases = authorizationCases.filter(({ name }) => wanted.length === 0 || wanted.includes(name))
const [ottla, kafka] = [await start('ottla'), await start('kafka')]
let differences = 0
try {
  for (const { name, means } of users) {
    const [ours, theirs] = await Promise.all([
      verdicts(ottla.port, name, cases),
      verdicts(kafka.port, name, cases),
    ])
    for (const [index, requested] of cases.entries()) {
      if (ours[index] === theirs[index]) continue
      differences++
      console.log(`${requested.name} with ${means}: Ottla ${ours[index]}; Kafka ${theirs[index]}`)
    }
  }
  console.log(`${users.length * cases.length} requests, ${differences} refused differently`)
} finally {
  await ottla.server.dispose()
  await kafka.server.dispose()
}
process.exitCode = differences === 0 ? 0 : 1
