import { backupKeys } from './keys/backup.ts'
import { brokerOnlyKeys } from './keys/broker.ts'
import { clientMetricsKeys } from './keys/client-metrics.ts'
import { connectKeys } from './keys/connect.ts'
import { eventHubsKeys } from './keys/event-hubs.ts'
import { groupKeys, groupOnlyKeys } from './keys/group.ts'
import { httpKeys } from './keys/http.ts'
import { iotHubKeys } from './keys/iot-hub.ts'
import { kinesisKeys } from './keys/kinesis.ts'
import { logKeys, topicOnlyKeys } from './keys/log.ts'
import { mirrorKeys } from './keys/mirror.ts'
import { mqttKeys } from './keys/mqtt.ts'
import { mqttStoreKeys } from './keys/mqtt-store.ts'
import { networkKeys } from './keys/network.ts'
import { produceCheckKeys } from './keys/produce-checks.ts'
import { pubsubKeys } from './keys/pubsub.ts'
import { remoteReadKeys } from './keys/remote-reads.ts'
import { remoteStoreKeys } from './keys/remote-store.ts'
import { replicationKeys } from './keys/replication.ts'
import { restProxyKeys } from './keys/rest-proxy.ts'
import type { BrokerKeyRow, KeyRow, Value, ValueOf } from './keys/row.ts'
import { secretKeys } from './keys/secrets.ts'
import { securityKeys } from './keys/security.ts'
import { sqlKeys } from './keys/sql.ts'
import { testingKeys, testingTopicKeys } from './keys/testing.ts'
import { webhookKeys } from './keys/webhooks.ts'

/** All keys of the broker, grouped by the part of the broker that they configure. */
const brokerParts = [
  brokerOnlyKeys,
  networkKeys,
  logKeys,
  remoteStoreKeys,
  remoteReadKeys,
  backupKeys,
  replicationKeys,
  mirrorKeys,
  groupKeys,
  securityKeys,
  secretKeys,
  httpKeys,
  restProxyKeys,
  webhookKeys,
  sqlKeys,
  connectKeys,
  eventHubsKeys,
  kinesisKeys,
  pubsubKeys,
  mqttKeys,
  mqttStoreKeys,
  iotHubKeys,
  testingKeys,
] as const

/**
 * The rows of all broker keys. Types, parsing, validation, DescribeConfigs, help, the reference
 * page and the simulation's edge values derive from them.
 */
type BrokerRows = typeof brokerOnlyKeys &
  typeof networkKeys &
  typeof logKeys &
  typeof remoteStoreKeys &
  typeof remoteReadKeys &
  typeof backupKeys &
  typeof replicationKeys &
  typeof mirrorKeys &
  typeof groupKeys &
  typeof securityKeys &
  typeof secretKeys &
  typeof httpKeys &
  typeof iotHubKeys &
  typeof mqttStoreKeys &
  typeof restProxyKeys &
  typeof webhookKeys &
  typeof sqlKeys &
  typeof connectKeys &
  typeof eventHubsKeys &
  typeof kinesisKeys &
  typeof pubsubKeys &
  typeof testingKeys &
  typeof mqttKeys
type TopicOnlyRows = typeof topicOnlyKeys & typeof produceCheckKeys & typeof testingTopicKeys
type GroupOnlyRows = typeof groupOnlyKeys

export type BrokerKey = keyof BrokerRows
export type BrokerValue<K extends BrokerKey> = ValueOf<BrokerRows[K]>

/** Maps a topic key to the broker key that provides its default. */
type BrokerKeyOf = {
  [K in BrokerKey as BrokerRows[K] extends { readonly topicKey: infer T extends string }
    ? T
    : never]: K
}
/** Maps a group key to the broker key that provides its default. */
type BrokerKeyOfGroup = {
  [K in BrokerKey as BrokerRows[K] extends { readonly groupKey: infer G extends string }
    ? G
    : never]: K
}

export type TopicKey = keyof BrokerKeyOf | keyof TopicOnlyRows
export type TopicValue<K extends TopicKey> = K extends keyof BrokerKeyOf
  ? BrokerValue<BrokerKeyOf[K]>
  : K extends keyof TopicOnlyRows
    ? ValueOf<TopicOnlyRows[K]>
    : never

export type GroupKey = keyof BrokerKeyOfGroup | keyof GroupOnlyRows
type GroupValue<K extends GroupKey> = K extends keyof BrokerKeyOfGroup
  ? BrokerValue<BrokerKeyOfGroup[K]>
  : K extends keyof GroupOnlyRows
    ? ValueOf<GroupOnlyRows[K]>
    : never

export type TopicConfig = { readonly [K in TopicKey]: TopicValue<K> }

export type GroupConfig = { readonly [K in GroupKey]: GroupValue<K> }

/** A key that can be set on a topic, a group or a client metrics subscription. */
export interface OverridingRow extends KeyRow {
  /** The broker key that provides the value if the resource has none of its own. */
  readonly brokerKey?: BrokerKey
}

/** The rows are in maps, since names from the network could be `__proto__` or `constructor`. */
export const brokerKeyRows: ReadonlyMap<string, BrokerKeyRow> = new Map(
  brokerParts.flatMap((rows) => Object.entries<BrokerKeyRow>(rows)),
)

export const topicKeyRows: ReadonlyMap<string, OverridingRow> = new Map<string, OverridingRow>([
  ...rowsOfBroker(({ topicKey }) => topicKey),
  ...Object.entries(topicOnlyKeys),
  ...Object.entries(produceCheckKeys),
  ...Object.entries(testingTopicKeys),
])

export const groupKeyRows: ReadonlyMap<string, OverridingRow> = new Map<string, OverridingRow>([
  ...rowsOfBroker(({ groupKey }) => groupKey),
  ...Object.entries(groupOnlyKeys),
])

export const clientMetricsKeyRows: ReadonlyMap<string, OverridingRow> = new Map<
  string,
  OverridingRow
>(Object.entries(clientMetricsKeys))

/** Client metrics subscriptions inherit nothing from the broker. */
export const clientMetricsDefaults: Readonly<Record<string, Value>> = Object.fromEntries(
  [...clientMetricsKeyRows].map(([name, row]) => [name, row.default]),
)

export function isBrokerKey(name: string): name is BrokerKey {
  return brokerKeyRows.has(name)
}

/**
 * Returns the broker key that limits the values of a group key. Kafka derives its name from the
 * broker's default, as in group.share.min.session.timeout.ms.
 */
export function boundOf({ brokerKey }: OverridingRow, which: 'min' | 'max'): BrokerKey | undefined {
  const key = brokerKey?.replace(/^(group\.[a-z]+\.)(num\.)?/, `$1${which}.`) ?? ''
  return isBrokerKey(key) ? key : undefined
}

function* rowsOfBroker(
  nameOf: (row: KeyRow) => string | undefined,
): Generator<[string, OverridingRow]> {
  for (const [key, row] of brokerKeyRows) {
    const name = nameOf(row)
    if (name === undefined || !isBrokerKey(key)) continue
    const { ownCheck: _, ...inherited } = row
    yield [name, { ...inherited, brokerKey: key }]
  }
}
