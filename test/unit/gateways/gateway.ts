import { createAcls } from '../../../src/client/acls.ts'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { alterQuota } from '../../../src/client/quotas.ts'
import type { EmbeddedBroker, StartBrokerOptions } from '../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../src/embed/index.ts'
import {
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../src/security/acls/acl.ts'
import { clusterClient } from '../../cluster-client.ts'

export interface Call {
  /** Text and bytes are sent as they are, anything else as JSON. */
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
  /** One of the users of `startGuardedGateway`. */
  readonly user?: string
}

export interface Answer {
  readonly status: number
  readonly headers: Headers
  readonly text: string
  /** Undefined unless the content type is one of JSON. */
  readonly json: unknown
}

export interface TestGateway {
  readonly broker: EmbeddedBroker
  readonly url: string
  /** May do everything. */
  readonly client: KafkaClient
  call(method: string, path: string, call?: Call): Promise<Answer>
  /** Creates a topic with a new name, so that tests can share the broker. */
  topic(partitions?: number, configs?: Record<string, string | number>): Promise<string>
  /** Adds an ACL. */
  allow(
    user: string,
    operation: keyof typeof Operation,
    type: 'TOPIC' | 'GROUP' | 'CLUSTER',
    name?: string,
  ): Promise<void>
  /** Sets a quota such as `producer_byte_rate` for a user, or with null for all. */
  limit(user: string | null, key: string, value: number | undefined): Promise<void>
  close(): Promise<void>
}

/** Starts a broker in memory with the HTTP gateway, for the caller to close. */
export async function startGateway(
  options: StartBrokerOptions = {},
  login: Record<string, string> = {},
): Promise<TestGateway> {
  const broker = await startBroker({ http: true, ...options })
  const client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000, login })
  const url = broker.httpUrl ?? ''
  let topics = 0
  return {
    broker,
    url,
    client,
    call: (method, path, call) => callAt(url, method, path, call),
    topic: async (partitions = 1, configs = {}) => {
      const name = `topic-${++topics}`
      await broker.createTopics([{ name, partitions, configs }])
      return name
    },
    allow: (user, operation, type, resourceName = CLUSTER_NAME) =>
      createAcls(client, [
        {
          principal: `User:${user}`,
          host: '*',
          operation: Operation[operation],
          permissionType: Permission.ALLOW,
          resourceType: ResourceType[type],
          resourceName,
          patternType: PatternType.LITERAL,
        },
      ]),
    limit: (user, key, value) =>
      alterQuota(client, new Map([['user', user]]), new Map([[key, value]])),
    close: async () => {
      client.close()
      await broker.close()
    },
  }
}

/** With SASL and ACLs. `admin` may do everything, `ann` and `bob` nothing yet. */
export function startGuardedGateway(options: StartBrokerOptions = {}): Promise<TestGateway> {
  const users = ['admin', 'ann', 'bob'].map((username) => ({
    username,
    password: passwordOf(username),
  }))
  const properties = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    ...options.properties,
  }
  const login = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.username': 'admin',
    'sasl.password': passwordOf('admin'),
  }
  return startGateway({ users, ...options, properties }, login)
}

export function passwordOf(user: string): string {
  return `${user}-secret`
}

/** The value of the header `authorization`. */
export function basic(user: string, password = passwordOf(user)): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`
}

export async function callAt(
  url: string,
  method: string,
  path: string,
  { body, headers, user }: Call = {},
): Promise<Answer> {
  const isRaw = body === undefined || typeof body === 'string' || Buffer.isBuffer(body)
  const response = await fetch(`${url}${path}`, {
    method,
    headers: {
      ...(isRaw ? {} : { 'content-type': 'application/json' }),
      ...(user === undefined ? {} : { authorization: basic(user) }),
      ...headers,
    },
    // As bytes, since fetch would give text a content type.
    body: body === undefined ? null : Buffer.from(isRaw ? body : JSON.stringify(body)),
  })
  const text = await response.text()
  const isJson = /[/+]json(;|$)/.test(response.headers.get('content-type') ?? '') && text !== ''
  const json: unknown = isJson ? JSON.parse(text) : undefined
  return { status: response.status, headers: response.headers, text, json }
}
