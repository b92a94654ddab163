import { withoutPasswords } from '../base/secrets.ts'
import {
  type BrokerConfig,
  ConfigSource,
  keyOfListenerKey,
  type LayeredValue,
} from './broker-config.ts'
import type { KeyRow, Value, ValueType } from './keys/row.ts'
import {
  type BrokerKey,
  brokerKeyRows,
  clientMetricsDefaults,
  clientMetricsKeyRows,
  groupKeyRows,
  isBrokerKey,
  type OverridingRow,
  topicKeyRows,
} from './keys.ts'
import type { Overrides } from './overrides.ts'
import { formatValue, tidyText } from './value.ts'

/** The type codes of DescribeConfigs v3. */
export const TYPE_CODES: Readonly<Record<ValueType, number>> = {
  boolean: 1,
  string: 2,
  int: 3,
  short: 4,
  long: 5,
  double: 6,
  list: 7,
  class: 8,
  password: 9,
}

/**
 * One row of a DescribeConfigs response, with all fields. Handlers omit those that the request does
 * not ask for.
 */
export interface ConfigEntry {
  readonly name: string
  /** Null if unset or sensitive. */
  readonly value: string | null
  readonly source: ConfigSource
  /** All texts that apply to the key, by precedence, with the defaults last. */
  readonly synonyms: readonly ConfigSynonym[]
  readonly typeCode: number
  readonly readOnly: boolean
  readonly sensitive: boolean
  readonly documentation: string
}

export interface ConfigSynonym {
  readonly name: string
  readonly value: string | null
  readonly source: ConfigSource
}

/** The entries are cached by `config.state`: describing hundreds of keys takes milliseconds. */
const describedBrokers = new WeakMap<object, readonly ConfigEntry[]>()

/** Returns the keys of this broker, sorted by name. */
export function describeBroker(config: BrokerConfig): readonly ConfigEntry[] {
  const known = describedBrokers.get(config.state)
  if (known !== undefined) return known
  const described = sortedKeys(brokerKeyRows).flatMap((name) => {
    if (!isBrokerKey(name)) return []
    const entry = brokerEntry(name, layersOf(config, name))
    return isListed(entry, brokerKeyRows) ? [entry] : []
  })
  describedBrokers.set(config.state, described)
  return described
}

/** As in Kafka, node.id and broker.id both have the value that is in force. */
function layersOf(config: BrokerConfig, name: BrokerKey): LayeredValue[] {
  if (name !== 'node.id' && name !== 'broker.id') return config.layersOf(name)
  return config
    .layersOf('node.id')
    .slice(0, 1)
    .map((layer) => ({ ...layer, key: name }))
}

/** Returns the dynamic values of the whole cluster: the broker resource without a name. */
export function describeClusterDefaults(config: BrokerConfig): ConfigEntry[] {
  return [...config.clusterValues.keys()].sort().flatMap((name) => {
    if (!isBrokerKey(name)) return []
    const layers = config.layersOf(name)
    return [
      brokerEntry(
        name,
        layers.filter(({ source }) => source === ConfigSource.dynamicCluster),
      ),
    ]
  })
}

/** The values of a broker or cluster that have one source. */
export interface ConfigLayer {
  readonly source: ConfigSource
  readonly values: Overrides
}

/**
 * Returns values that are not in the table of keys: those of single listeners, and unknown names.
 * Like Kafka, it treats the values of unknown names as sensitive, and all of these as read-only.
 * The first layer takes precedence.
 */
export function describeOthers(layers: readonly ConfigLayer[]): ConfigEntry[] {
  const names = new Set(layers.flatMap(({ values }) => [...values.keys()]))
  return [...names]
    .filter((name) => !isBrokerKey(name))
    .sort()
    .map((name) => otherEntry(name, layers))
}

/** Returns the values that this broker has for single listeners. */
export function describeListenerKeys(config: BrokerConfig): ConfigEntry[] {
  return describeOthers([
    { source: ConfigSource.dynamicBroker, values: config.brokerValues },
    { source: ConfigSource.dynamicCluster, values: config.clusterValues },
    { source: ConfigSource.static, values: config.listenerValues },
  ])
}

function otherEntry(name: string, layers: readonly ConfigLayer[]): ConfigEntry {
  const own = layers.flatMap(({ source, values }): LayeredValue[] => {
    const text = values.get(name)
    return text === undefined ? [] : [{ key: name, text, source }]
  })
  const key = keyOfListenerKey(name)
  const row = key === undefined ? undefined : brokerKeyRows.get(key)
  if (key === undefined || row === undefined) return foreignEntry(name, own)
  return {
    ...entryFacts(name, row),
    value: own[0] === undefined ? null : shownText(name, row, own[0].text),
    ...originOf([...own, ...ownDefault(key, row)], name, row),
    readOnly: true,
  }
}

function foreignEntry(name: string, layers: readonly LayeredValue[]): ConfigEntry {
  return {
    name,
    value: null,
    source: layers[0]?.source ?? ConfigSource.default,
    synonyms: layers.map(({ source }) => ({ name, value: null, source })),
    typeCode: 0,
    readOnly: true,
    sensitive: true,
    documentation: '',
  }
}

export function describeTopic(config: BrokerConfig, overrides: Overrides): readonly ConfigEntry[] {
  const inherited = inheritedEntries(config, topicKeyRows, config.topicConfig())
  return withOverrides(inherited, topicKeyRows, overrides, ConfigSource.topic)
}

export function describeGroup(config: BrokerConfig, overrides: Overrides): readonly ConfigEntry[] {
  const inherited = inheritedEntries(config, groupKeyRows, config.groupConfig())
  return withOverrides(inherited, groupKeyRows, overrides, ConfigSource.group)
}

export function describeClientMetrics(
  config: BrokerConfig,
  overrides: Overrides,
): readonly ConfigEntry[] {
  const inherited = inheritedEntries(config, clientMetricsKeyRows, clientMetricsDefaults)
  return withOverrides(inherited, clientMetricsKeyRows, overrides, ConfigSource.clientMetrics)
}

/** The configs of a resource without overrides, sorted by name. */
interface Inherited {
  readonly all: readonly ConfigEntry[]
  readonly listed: readonly ConfigEntry[]
}

/**
 * Cached entries by the state of the broker's configuration, then by table: one request may ask for
 * thousands of topics.
 */
const inheritedByState = new WeakMap<object, Map<object, Inherited>>()

function inheritedEntries(
  config: BrokerConfig,
  rows: ReadonlyMap<string, OverridingRow>,
  effective: Readonly<Record<string, Value>>,
): Inherited {
  const byRows = inheritedByState.getOrInsertComputed(config.state, () => new Map())
  const known = byRows.get(rows)
  if (known !== undefined) return known
  const all = [...rows]
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([name, row]) => ({
      // For a key without a broker key, Kafka lists the default as a synonym only for groups.
      ...inheritedEntry(config, name, row, rows === groupKeyRows ? name : undefined),
      value: formatValue(row, effective[name] ?? null),
    }))
  const inherited = { all, listed: all.filter((entry) => isListed(entry, rows)) }
  byRows.set(rows, inherited)
  return inherited
}

function isListed({ name, source }: ConfigEntry, rows: ReadonlyMap<string, KeyRow>): boolean {
  return source !== ConfigSource.default || rows.get(name)?.listedIfSet !== true
}

function inheritedEntry(
  config: BrokerConfig,
  name: string,
  row: OverridingRow,
  ownKey: string | undefined,
): Omit<ConfigEntry, 'value'> {
  const layers =
    row.brokerKey === undefined ? ownDefault(name, row) : config.layersOf(row.brokerKey)
  return {
    ...entryFacts(name, row),
    ...originOf(layers, row.brokerKey ?? ownKey, row),
    readOnly: false,
  }
}

function withOverrides(
  { all, listed }: Inherited,
  rows: ReadonlyMap<string, KeyRow>,
  overrides: Overrides,
  source: ConfigSource,
): readonly ConfigEntry[] {
  if (overrides.size === 0) return listed
  const entries = all.map((entry) => {
    const { name, sensitive, synonyms } = entry
    const text = overrides.get(name)
    if (text === undefined) return entry
    const value = tidyText(rows.get(name), text)
    const own = { name, value: sensitive ? null : value, source }
    return { ...entry, value, source, synonyms: [own, ...synonyms] }
  })
  return entries.filter((entry) => isListed(entry, rows))
}

function brokerEntry(name: BrokerKey, layers: LayeredValue[]): ConfigEntry {
  const row = brokerKeyRows.get(name)
  if (row === undefined) throw new TypeError(`no such broker key: ${name}`)
  const own = layers.find((layer) => layer.key === name)
  return {
    ...entryFacts(name, row),
    value: own === undefined ? null : shownText(name, row, tidyText(row, own.text)),
    ...originOf(layers, name, row),
    readOnly: row.dynamic === undefined,
  }
}

function ownDefault(name: string, row: KeyRow): LayeredValue[] {
  const text = formatValue(row, row.default)
  return text === null ? [] : [{ key: name, text, source: ConfigSource.default }]
}

function entryFacts(name: string, row: KeyRow) {
  return {
    name,
    typeCode: TYPE_CODES[row.type],
    sensitive: row.type === 'password',
    documentation: row.doc,
  }
}

/**
 * Returns the source and the synonyms of a value. As in Kafka, both begin at the first layer that
 * contains the main key: a broker with nothing but log.retention.hours describes log.retention.ms
 * and retention.ms as defaults.
 */
function originOf(
  layers: readonly LayeredValue[],
  mainKey: string | undefined,
  row: KeyRow,
): Pick<ConfigEntry, 'source' | 'synonyms'> {
  const first = layers.findIndex(({ key }) => key === mainKey)
  const listed = first === -1 ? [] : layers.slice(first)
  return {
    source: listed[0]?.source ?? ConfigSource.default,
    synonyms: listed.map((layer) => synonymOf(layer, row)),
  }
}

function synonymOf({ key, text, source }: LayeredValue, row: KeyRow): ConfigSynonym {
  return { name: key, value: shownText(key, row, text), source }
}

function shownText(key: string, { type }: KeyRow, text: string): string | null {
  if (type === 'password') return null
  return /\.(url|endpoint)$/.test(key) ? withoutPasswords(text) : text
}

function sortedKeys(rows: ReadonlyMap<string, KeyRow>): string[] {
  return [...rows.keys()].sort()
}
