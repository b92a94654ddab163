import { ErrorCode } from '#protocol'
import { hostPort } from '../../../base/host-port.ts'
import { withoutPasswords } from '../../../base/secrets.ts'
import { hasCode } from '../../../client/broker-error.ts'
import { describeConfigs, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient, Node } from '../../../client/kafka-client.ts'
import { type GatewayAccess, GatewayRefusal } from '../../../embed/contract/gateway-call.ts'
import { NetworkError } from '../../../env/env.ts'
import { type Service, serviceNamed } from '../../../launch/table.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'

/** A service that a command talks to. */
export interface Wanted {
  readonly name: Service['name']
  /** The service's name in messages, such as `HTTP gateway`. */
  readonly title: string
  /** The option with which the user gives the service's URL. */
  readonly option: string
  /** The error message if no broker runs the service. */
  readonly ifMissing: string
  /** If no broker runs the service, checks whether this local URL has it for the same cluster. */
  readonly servesAt?: (url: string, client: KafkaClient) => Promise<boolean>
}

/** Returns the URL of a service. Throws `ToolFailure` and `UsageError`. */
export async function findService(
  wanted: Wanted,
  client: KafkaClient,
  options: ParsedOptions,
  { terminal }: ToolContext,
): Promise<string> {
  const { name, title, option, ifMissing } = wanted
  const row = serviceNamed(name)
  const inherited = terminal.variables[row.urlVariable] || undefined
  // With `--brokers` the URL's variable is not preferred, since it may be for another cluster.
  const named = options.one(option) ?? (options.has('brokers') ? undefined : inherited)
  const ofBrokers = named === undefined ? await serviceOfBrokers(client, row) : undefined
  if (ofBrokers === 'none') {
    const local = `http://127.0.0.1:${row.usualPort}`
    if (await wanted.servesAt?.(local, client)) return local
    throw new ToolFailure(ifMissing)
  }
  const found = named ?? (typeof ofBrokers === 'object' ? ofBrokers.url : inherited)
  if (found === undefined) {
    throw new ToolFailure(`the ${title} is on a free port; name it with --${option} URL`)
  }
  // The port of MQTT speaks HTTP too.
  const url = URL.parse(
    found.includes('://') ? found.replace(/^mqtt(?=s?:)/, 'http') : `http://${found}`,
  )
  if (url === null || !/^https?:$/.test(url.protocol)) {
    const example = `http://localhost:${row.usualPort}`
    throw new UsageError(
      `the ${option} must be a URL such as ${example}, not "${withoutPasswords(found)}"`,
    )
  }
  return url.origin + url.pathname.replace(/\/$/, '')
}

/** Finds the service at the first broker that answers, since a dead one may still be listed. */
async function serviceOfBrokers(client: KafkaClient, row: Service) {
  const scheme = client.settings.tls === undefined ? 'http' : 'https'
  const nodes = await client.withRetries(() => client.nodes())
  const ports = nodes.map((node) => portOf(client, node, row))
  const urls = nodes.map(async ({ host }, at) => {
    const port = await ports[at]
    if (!port) throw new ToolFailure('it has no known port')
    return { url: `${scheme}://${hostPort(host, port)}` }
  })
  return Promise.any(urls).catch(async () =>
    (await Promise.all(ports)).includes(0) ? ('free port' as const) : ('none' as const),
  )
}

async function portOf(client: KafkaClient, { id }: Node, { portKey, usualPort }: Service) {
  try {
    const [entries] = await describeConfigs(client, [{ type: ResourceType.broker, name: `${id}` }])
    const value = entries?.find(({ name }) => name === portKey)?.value
    return value ? Number(value) : undefined
  } catch (error) {
    // Without the right to see configs, try the usual port, where the service names what is
    // missing.
    const isDenied = hasCode(error, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    if (isDenied) return usualPort
    throw error
  }
}

/** Returns the client's TLS and login for a service, which shares both with a listener. */
export function accessOf({ settings, world }: KafkaClient): GatewayAccess {
  const { tls, verifiesHostName, sasl } = settings
  const login =
    sasl && 'current' in sasl ? { currentToken: () => sasl.current(world) } : { user: sasl }
  return { ca: tls?.trusted, identity: tls?.identity, verifiesHostName, ...login }
}

/** Explains the status 503, which mostly means that the service cannot reach its own topics. */
export function unavailableText(title: string, url: string, cause: string): string {
  return `the ${title} at ${url} cannot answer now: ${cause}; see ottla cluster info`
}

/** Converts the errors of a call to `ToolFailure`. */
export function failureOf(error: unknown, { name, title, option }: Wanted, url: string): unknown {
  if (error instanceof GatewayRefusal) {
    if (error.status === 503) return new ToolFailure(unavailableText(title, url, error.message))
    const needsLogin = `the ${option} at ${url} needs a valid login; see --command-config`
    return new ToolFailure(error.status === 401 ? needsLogin : error.message)
  }
  if (!(error instanceof NetworkError)) return error
  return new ToolFailure(
    error.code === 'ECONNREFUSED'
      ? `no ${title} runs at ${url}; ottla serve --with ${name} starts one, --${option} names another`
      : `cannot use the ${title} at ${url}: ${error.message}`,
  )
}
