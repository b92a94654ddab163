import {
  type ConfigEntry,
  ConfigSource,
  describeConfigs,
  ResourceType,
} from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { BrokerConfig } from '../../../config/broker-config.ts'
import { ConfigError } from '../../../config/config-error.ts'
import { checkAccessRule, type OpenPort, openBesideSecured } from '../../../launch/access-rule.ts'
import { done, type Output, table } from './output.ts'
import { reasonOf } from './run-command.ts'

/** The keys that decide who may use a port. Kafka may have values for others that Ottla refuses. */
const OF_ACCESS =
  /listener|\.port$|^process\.roles|^super\.users|^authorizer|client\.auth|inter\.broker|^ottla\.(loopback|gateways|default\.host|schema\.registry\.acls)/

/** Shows the ports of which the brokers warn at their start. The JSON is null if that is unknown. */
export async function openPorts(
  client: KafkaClient,
  brokerIds: readonly number[],
): Promise<Output> {
  try {
    const resources = brokerIds.map((id) => ({ type: ResourceType.broker, name: String(id) }))
    const found = (await describeConfigs(client, resources)).flatMap((entries, at) =>
      openPortsIn(entries).map((open) => ({ ...open, nodeId: brokerIds[at] })),
    )
    const rows = [...Map.groupBy(found, ({ port, risk }) => `${port} ${risk}`).values()].map(
      (all) => [all[0]!.port, all.map(({ nodeId }) => nodeId).join(), all[0]!.risk],
    )
    const list = table(['port', 'nodes', 'anybody can'], rows, '')
    const title = 'These ports need no login. See docs/operating/secure-cluster.md:'
    return {
      json: found,
      text: (style) => (rows.length === 0 ? '' : `${style.bold(title)}\n${list.text(style)}`),
    }
  } catch (error) {
    const reason = error instanceof ConfigError ? error.message : reasonOf(error)
    if (reason === undefined) throw error
    return done(`The ports of the nodes were not checked: ${reason}`, null)
  }
}

function openPortsIn(entries: readonly ConfigEntry[]): OpenPort[] {
  const settings = entries.flatMap(({ name: key, value, configSource }) => {
    const counts = value !== null && configSource !== ConfigSource.default && OF_ACCESS.test(key)
    return counts ? { key, value, source: 'DescribeConfigs' } : []
  })
  const config = new BrokerConfig(settings)
  return [...openBesideSecured(config), ...checkAccessRule(config)]
}
