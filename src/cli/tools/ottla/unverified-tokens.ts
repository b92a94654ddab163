import {
  type ConfigEntry,
  ConfigSource,
  describeConfigs,
  ResourceType,
} from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { BrokerConfig } from '../../../config/broker-config.ts'
import { ConfigError } from '../../../config/config-error.ts'
import { usesSasl } from '../../../config/listeners.ts'
import { servedListeners } from '../../../config/node-roles.ts'
import { unverifiedClaims } from '../../../security/sasl/unverified-claims.ts'
import { type Output, table } from './output.ts'
import { reasonOf } from './run-command.ts'

/** The keys that decide which tokens a listener takes. */
const OF_TOKENS = /listener|^process\.roles|inter\.broker|^sasl\.(enabled|oauthbearer)\./
const TITLE = 'These listeners take tokens that are meant for others. See docs/operating/oauth.md:'

/** Shows the listeners that lack an audience or an issuer. The JSON is null if that is unknown. */
export async function unverifiedTokens(
  client: KafkaClient,
  brokerIds: readonly number[],
): Promise<Output> {
  try {
    const resources = brokerIds.map((id) => ({ type: ResourceType.broker, name: String(id) }))
    const found = (await describeConfigs(client, resources)).flatMap((entries, at) =>
      missingKeysIn(entries).map((missing) => ({ ...missing, nodeId: brokerIds[at] })),
    )
    const rows = [...Map.groupBy(found, ({ listener, key }) => `${listener} ${key}`).values()].map(
      (all) => [all[0]!.listener, all.map(({ nodeId }) => nodeId).join(), all[0]!.key],
    )
    const list = table(['listener', 'nodes', 'missing key'], rows, '')
    return {
      json: found,
      text: (style) => (rows.length === 0 ? '' : `${style.bold(TITLE)}\n${list.text(style)}`),
    }
  } catch (error) {
    if (!(error instanceof ConfigError) && reasonOf(error) === undefined) throw error
    // The check of the ports needs the same settings, and says why they are unknown.
    return { json: null, text: () => '' }
  }
}

function missingKeysIn(entries: readonly ConfigEntry[]): { listener: string; key: string }[] {
  const settings = entries.flatMap(({ name: key, value, configSource }) => {
    const counts = value !== null && configSource !== ConfigSource.default && OF_TOKENS.test(key)
    return counts ? { key, value, source: 'DescribeConfigs' } : []
  })
  const config = new BrokerConfig(settings)
  const { ofClients, ofController } = servedListeners(config)
  return [...ofClients, ...ofController]
    .filter(({ securityProtocol }) => usesSasl(securityProtocol))
    .filter(({ name }) =>
      /oauthbearer/i.test(config.getFor(name, 'sasl.enabled.mechanisms').join()),
    )
    .flatMap(({ name: listener }) =>
      unverifiedClaims(config, listener).flatMap(({ key, isAllowed }) =>
        isAllowed ? [] : { listener, key },
      ),
    )
}
