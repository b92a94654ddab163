import { ErrorCode, type Responses } from '#protocol'
import { version } from '../base/version.ts'
import type { MirrorImage } from '../broker/metadata/image.ts'
import { BrokerError } from '../client/broker-error.ts'
import { type ClientSettings, clientSettings } from '../client/client-settings.ts'
import { type ClientWorld, type Dial, loginWith } from '../client/dial.ts'
import { KafkaClient } from '../client/kafka-client.ts'
import { TokenKey, tokenFileOf } from '../client/oauth/token-properties.ts'
import type { Clock, Env, OutgoingHttpOptions } from '../env/env.ts'
import type { SaltPassword } from '../security/sasl/sasl-client.ts'
import { saltedPassword } from '../security/sasl/scram.ts'
import { Targets } from '../security/targets.ts'
import { refusal } from './problems.ts'

/**
 * The client properties that a mirror accepts. None names a file or a variable, which the broker
 * could be made to read and send to a host of the caller's choice.
 */
const PROPERTIES: ReadonlySet<string> = new Set([
  'bootstrap.servers',
  'client.id',
  'request.timeout.ms',
  'security.protocol',
  'ssl.keystore.key',
  'ssl.keystore.certificate.chain',
  'ssl.truststore.certificates',
  'ssl.enabled.protocols',
  'ssl.cipher.suites',
  'ssl.endpoint.identification.algorithm',
  'sasl.mechanism',
  'sasl.username',
  'sasl.password',
  'sasl.jaas.config',
  'sasl.oauthbearer.token',
  ...Object.values(TokenKey).filter((key) => key !== TokenKey.assertionFile),
])

/** How long one request is retried. The mirror itself never gives up. */
const RETRY_MS = 4_000
/** Kafka's limit on SCRAM iterations. It is needed because salting blocks the event loop. */
const MAX_ITERATIONS = 16_384

const targets = new Targets(['loopback', 'private'])

/** Returns why a mirror must not dial an IP address. It holds for brokers and identity providers. */
export function refuseSourceAddress(address: string): string | undefined {
  if (targets.refuseAddress(address) === undefined) return undefined
  return 'is a link-local or metadata address, or not that of a host: mirrors never go there'
}

/**
 * Returns a client of the source, which has not connected yet. Rejects if a property is invalid.
 */
export async function sourceClient(
  { clock, env }: { readonly clock: Clock; readonly env: Pick<Env, 'http' | 'network' | 'random'> },
  { name, properties }: Pick<MirrorImage, 'name' | 'properties'>,
): Promise<KafkaClient> {
  const other = [...properties.keys()].find((key) => !PROPERTIES.has(key))
  if (other !== undefined) throw refusal(`a mirror does not take the property ${other}`)
  const clientId = `ottla-mirror-${name}`
  const defaults = { clientId, softwareVersion: version, timeoutMs: RETRY_MS }
  const settings = await clientSettings(properties, noFile, defaults)
  const { sasl } = settings
  if (sasl && 'properties' in sasl && tokenFileOf(sasl.properties) !== undefined) noFile()
  const client = (options: OutgoingHttpOptions) =>
    env.http.client({ ...options, refuseAddress: refuseSourceAddress })
  const world = { clock, http: { client }, network: env.network, random: env.random }
  return new KafkaClient({ world, settings, dial: guardedDial(world, settings) })
}

function noFile(): never {
  throw refusal('a mirror reads no files')
}

function guardedDial(world: ClientWorld, settings: ClientSettings): Dial {
  const { tls, verifiesHostName } = settings
  return async ({ host, port }) => {
    const secured = tls && verifiesHostName ? { ...tls, serverName: host } : tls
    return {
      socket: await world.network.connect(host, port, secured, refuseSourceAddress),
      authenticate: loginWith(world, settings, saltWithinLimit),
    }
  }
}

const saltWithinLimit: SaltPassword = (mechanism, password, salt, iterations) => {
  if (iterations <= MAX_ITERATIONS) return saltedPassword(mechanism, password, salt, iterations)
  const reason = `the source asks for more than ${MAX_ITERATIONS} iterations of SCRAM`
  throw new BrokerError(ErrorCode.SASL_AUTHENTICATION_FAILED, reason)
}

/** Fetches the source's metadata. Rejects if another cluster has taken the source's address. */
export async function sourceMetadata(
  source: KafkaClient,
  sourceClusterId: string,
  topics: readonly string[] | undefined,
): Promise<Responses['Metadata']> {
  const response = await source.withRetries(() => source.metadata(topics))
  const clusterId = response.clusterId ?? ''
  if (clusterId === sourceClusterId) return response
  throw refusal(`the cluster at this address is now ${clusterId}, and not ${sourceClusterId}`)
}
