// The values that one node has for the cluster-wide keys. They are read from the entries of
// DescribeConfigs, which every release of Ottla and of Kafka has.
import { HIDDEN } from '../../base/secrets.ts'
import { BrokerConfig, ConfigSource, keyOfListenerKey, scaled } from '../broker-config.ts'
import { ConfigError } from '../config-error.ts'
import { describeBroker, describeListenerKeys } from '../describe.ts'
import { type BrokerKey, brokerKeyRows, isBrokerKey } from '../keys.ts'
import { listenersOf } from '../listeners.ts'
import { formatValue, parseValue } from '../value.ts'

export interface NodeSettings {
  readonly nodeId: number
  /** False for a node that is only a controller. */
  readonly isBroker: boolean
  /** The values in force. A secret has the value `HIDDEN`, which a digest may follow. */
  readonly values: ReadonlyMap<string, string>
  /** The values that are set on this node, which excludes dynamic ones of the whole cluster. */
  readonly given: ReadonlyMap<string, string>
}

/** The fields of an entry of DescribeConfigs that are needed here. */
export interface DescribedKey {
  readonly name: string
  readonly synonyms: readonly {
    readonly name: string
    readonly value: string | null
    readonly source: number
  }[]
}

/**
 * Listeners belong to a node, but their security must agree. The value under this key is therefore
 * not the map itself. It lists the protocols of the node's listeners for clients.
 */
export const PROTOCOLS = 'listener.security.protocol.map'
/** The protocol of an SSL listener that requires a certificate from its clients. */
export const MUTUAL_TLS = 'mTLS'
/** JAAS has a node's own login too, so the value under this key stands only for its users. */
export const JAAS_USERS = 'sasl.jaas.config'
export const SECRET_KEYS = 'ottla.secrets.keys'
const SECRET_KEYS_FILE = 'ottla.secrets.keys.file'
/** These keys of a node are read too, since they show whether another node can take its place. */
const OF_NODE: readonly string[] = ['ottla.storage', 'ottla.remote.storage.secret.access.key']
const OF_LISTENERS = [
  'listeners',
  'advertised.listeners',
  'controller.listener.names',
  'inter.broker.listener.name',
  'security.inter.broker.protocol',
  PROTOCOLS,
]

/** Returns the key itself, or the key that it sets for one listener. */
export function baseKeyOf(name: string): BrokerKey | undefined {
  return isBrokerKey(name) ? name : keyOfListenerKey(name)
}

export function isClusterWide(name: string): boolean {
  const row = brokerKeyRows.get(baseKeyOf(name) ?? '')
  return row?.scope === 'cluster' && row.effect === undefined
}

/** Returns a node's value for a key, or an empty text if it has none. */
export function settingOf({ values }: Pick<NodeSettings, 'values'>, name: string): string {
  const key = baseKeyOf(name) ?? name
  const row = key === PROTOCOLS ? undefined : brokerKeyRows.get(key)
  return values.get(name) ?? values.get(key) ?? (row && formatValue(row, row.default)) ?? ''
}

export function settingsOfConfig(config: BrokerConfig): NodeSettings {
  const entries = [...describeBroker(config), ...describeListenerKeys(config)]
  return settingsOfEntries(config.get('node.id'), entries)
}

/** Reads the entries of a broker, which must have their synonyms. */
export function settingsOfEntries(nodeId: number, entries: readonly DescribedKey[]): NodeSettings {
  const { dynamicBroker, dynamicCluster, static: fixed } = ConfigSource
  const own = textsOf(entries, [dynamicBroker, fixed])
  const set = textsOf(entries, [dynamicBroker, dynamicCluster, fixed])
  const values = new Map([...resolved(textsOf(entries, [ConfigSource.default])), ...resolved(set)])
  const given = resolved(own)
  const protocols = protocolsOf(textsOf(entries, [fixed]), values)
  if (protocols !== undefined) for (const map of [values, given]) map.set(PROTOCOLS, protocols)
  return { nodeId, isBroker: set.get('process.roles')?.trim() !== 'controller', values, given }
}

/** Returns the text that the first of these layers gives each key. */
function textsOf(entries: readonly DescribedKey[], sources: readonly number[]) {
  const texts = new Map<string, string>()
  for (const { name, synonyms } of entries) {
    const found = synonyms.find((each) => each.name === name && sources.includes(each.source))
    if (found !== undefined) texts.set(name, found.value ?? HIDDEN)
  }
  return texts
}

/** Returns the values of the cluster-wide keys, in one spelling and in the unit of the main key. */
function resolved(texts: ReadonlyMap<string, string>): Map<string, string> {
  const values = new Map<string, string>()
  const superseded: string[] = [SECRET_KEYS_FILE]
  for (const name of new Set([...brokerKeyRows.keys(), ...texts.keys()])) {
    const key = baseKeyOf(name)
    const row = key && brokerKeyRows.get(key)
    if (!key || !row || !(isClusterWide(key) || OF_NODE.includes(key))) continue
    const synonyms = row.synonyms?.map((synonym) => synonym.key) ?? []
    for (const synonym of synonyms) superseded.push(synonym)
    const written = [name, ...synonyms].find((each) => texts.has(each))
    if (written === undefined) continue
    const text = texts.get(written) ?? ''
    // Kafka and later releases accept values that this one does not.
    const parsed = parseValue(row, text)
    const tidy = 'value' in parsed ? formatValue(row, scaled(key, written, parsed.value)) : null
    values.set(name, tidy ?? text)
  }
  if (values.has(SECRET_KEYS_FILE)) values.set(SECRET_KEYS, HIDDEN)
  for (const name of superseded) values.delete(name)
  return values
}

/** Returns the value of `PROTOCOLS`, or undefined for listeners that Ottla could not have. */
function protocolsOf(texts: ReadonlyMap<string, string>, values: NodeSettings['values']) {
  const settings = [...texts].flatMap(([key, value]) =>
    OF_LISTENERS.includes(key) ? { key, value, source: 'DescribeConfigs' } : [],
  )
  try {
    const ofClients = listenersOf(new BrokerConfig(settings)).filter(({ internal }) => !internal)
    const protocols = ofClients.map(({ name, securityProtocol }) => {
      const asked = settingOf({ values }, `listener.name.${name.toLowerCase()}.ssl.client.auth`)
      return securityProtocol === 'SSL' && asked === 'required' ? MUTUAL_TLS : securityProtocol
    })
    return [...new Set(protocols)].sort().join()
  } catch (error) {
    if (error instanceof ConfigError) return undefined
    throw error
  }
}
