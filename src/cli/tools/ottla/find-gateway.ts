import { ErrorCode } from '#protocol'
import { hostPort } from '../../../base/host-port.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import type { ClientSettings } from '../../../client/client-settings.ts'
import { describeConfigs, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient, Node } from '../../../client/kafka-client.ts'
import type { GatewayAccess } from '../../../embed/gateway-call.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'

const PORT_KEY = 'ottla.http.port'
const USUAL_PORT = 8082

/** Returns the URL of the HTTP gateway. Throws `ToolFailure` and `UsageError`. */
export async function findGateway(
  client: KafkaClient,
  options: ParsedOptions,
  { terminal }: ToolContext,
): Promise<string> {
  const inherited = terminal.variables['OTTLA_HTTP_URL'] || undefined
  // The variable may be that of another cluster than `--brokers` names.
  const named = options.one('gateway') ?? (options.has('brokers') ? undefined : inherited)
  const found = named ?? (await gatewayOfBrokers(client)) ?? inherited
  if (found === undefined) {
    throw new ToolFailure('the HTTP gateway is on a free port; name it with --gateway URL')
  }
  const url = URL.parse(found.includes('://') ? found : `http://${found}`)
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new UsageError(`the gateway must be a URL such as http://localhost:8082, not "${found}"`)
  }
  return url.origin + url.pathname.replace(/\/$/, '')
}

/**
 * Returns the URL of the HTTP gateway of the first broker that has one; undefined if it chose its
 * port at random. Throws `ToolFailure` if there is none.
 */
async function gatewayOfBrokers(client: KafkaClient): Promise<string | undefined> {
  const scheme = client.settings.tls === undefined ? 'http' : 'https'
  let hasFreePort = false
  for (const node of await client.withRetries(() => client.nodes())) {
    const port = await portOf(client, node)
    if (port !== undefined && port > 0) return `${scheme}://${hostPort(node.host, port)}`
    hasFreePort ||= port === 0
  }
  if (hasFreePort) return undefined
  throw new ToolFailure(
    'webhooks need the HTTP gateway, which no broker runs; ottla serve --with http starts it',
  )
}

async function portOf(client: KafkaClient, { id }: Node): Promise<number | undefined> {
  try {
    const [entries] = await describeConfigs(client, [{ type: ResourceType.broker, name: `${id}` }])
    const value = entries?.find(({ name }) => name === PORT_KEY)?.value
    return value ? Number(value) : undefined
  } catch (error) {
    // The gateway then says which right is missing.
    const isDenied =
      error instanceof BrokerError && error.code === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    if (isDenied) return USUAL_PORT
    throw error
  }
}

/** The gateway has the TLS and the users of a listener. */
export function accessOf({ tls, verifiesHostName, sasl }: ClientSettings): GatewayAccess {
  return { ca: tls?.trusted, identity: tls?.identity, verifiesHostName, user: sasl }
}
