import { ConfigError, type Setting } from './config-error.ts'
import { requireChaosAndCheck, requireConsistentGroups, requireReachable } from './consistency.ts'
import { DEV_VALUES } from './dev.ts'
import type { KeyRow, Value } from './keys/row.ts'
import {
  type BrokerKey,
  type BrokerValue,
  boundOf,
  brokerKeyRows,
  type GroupConfig,
  groupKeyRows,
  isBrokerKey,
  type OverridingRow,
  type TopicConfig,
  topicKeyRows,
} from './keys.ts'
import { releaseDefaults, withCommonTimestampLimit } from './like/defaults.ts'
import { departs } from './like/departures.ts'
import { factsOf, type ReleaseFacts } from './like/facts.ts'
import { MEMORY_KEY } from './memory-budgets.ts'
import { type Machine, NodeMemory } from './node-memory.ts'
import { EffectiveConfigs, type Overrides } from './overrides.ts'
import { formatValue, parseValue } from './value.ts'

export type { BrokerKey, BrokerValue } from './keys.ts'

/**
 * Whether a dynamic value applies to all brokers of the cluster or to this one. The latter takes
 * precedence.
 */
export type DynamicScope = 'cluster' | 'broker'

/** The text that one layer gives a key. `source` is the code of DescribeConfigs. */
export interface LayeredValue {
  readonly key: string
  readonly text: string
  readonly source: ConfigSource
}

export type ConfigSource = (typeof ConfigSource)[keyof typeof ConfigSource]
export const ConfigSource = {
  topic: 1,
  dynamicBroker: 2,
  dynamicCluster: 3,
  static: 4,
  default: 5,
  dynamicBrokerLogger: 6,
  clientMetrics: 7,
  group: 8,
} as const

export interface Notices {
  /** Keys without a row: misspelt ones, and those for parts of Kafka that Ottla lacks. */
  readonly unknown: readonly Setting[]
  /** Keys that Kafka obeys and this broker does not yet implement. */
  readonly withoutEffect: readonly Setting[]
}

const NO_OVERRIDES: Overrides = new Map()

type ChangeListener = (changed: ReadonlySet<BrokerKey>) => void

/**
 * The configuration of this broker. Precedence, from lowest to highest: default, file, environment,
 * command line, dynamic for the cluster, dynamic for the broker. The constructor checks the static
 * layers; dynamic values come from the metadata log and were checked before they were written
 * there.
 */
export class BrokerConfig {
  readonly notices: Notices
  /** The facts of the release that `ottla.like` names. */
  readonly release: ReleaseFacts | undefined
  readonly #releaseDefaults: ReadonlyMap<KeyRow, Value> | undefined
  readonly #static = new Map<string, Setting>()
  #cluster: ReadonlyMap<string, string> = new Map()
  #broker: ReadonlyMap<string, string> = new Map()
  /** The static settings of keys that begin with `listener.name.`, by the key as written. */
  readonly #listenerKeys = new Map<string, Setting>()
  readonly #ephemeral: boolean
  readonly #hasKafkaTimes: boolean
  #memory: NodeMemory | undefined
  readonly #listeners = new Set<ChangeListener>()
  /** Parsed values; emptied by every dynamic change. */
  #values = new Map<BrokerKey, Value>()
  /** This cache and the next two are filled on demand, and dropped by every dynamic change. */
  #topics: EffectiveConfigs<TopicConfig> | undefined
  #groups: EffectiveConfigs<GroupConfig> | undefined
  #groupRows: ReadonlyMap<string, OverridingRow> | undefined

  /** Later layers take precedence. Throws `ConfigError` for the first invalid value. */
  constructor(...layers: readonly (readonly Setting[])[]) {
    const unknown = new Map<string, Setting>()
    for (const setting of layers.flat()) {
      if (isBrokerKey(setting.key)) this.#static.set(setting.key, setting)
      else if (isListenerKey(setting.key)) this.#listenerKeys.set(setting.key, setting)
      else unknown.set(setting.key, setting)
    }
    for (const setting of this.#static.values()) {
      if (isBrokerKey(setting.key)) requireValid(setting.key, setting)
    }
    const like = this.get('ottla.like')
    this.release = like === null ? undefined : factsOf(like)
    this.#releaseDefaults = this.release && releaseDefaults(this.release)
    for (const [key, value] of this.get('ottla.dev') ? Object.entries(DEV_VALUES) : []) {
      if (!this.#static.has(key)) this.#static.set(key, { key, value, source: '--dev' })
    }
    for (const detail of ['ottla.chaos.on', 'ottla.chaos.only'] as const) {
      if (this.#static.has('ottla.chaos') || this.get(detail).length === 0) continue
      const source = this.sourceOf(detail)
      this.#static.set('ottla.chaos', { key: 'ottla.chaos', value: 'true', source })
    }
    for (const setting of this.#listenerKeys.values()) {
      const key = keyOfListenerKey(setting.key)
      if (key !== undefined) requireValid(key, setting)
    }
    this.#ephemeral = this.#static.get('ottla.storage')?.value.trim() === 'memory'
    this.#hasKafkaTimes = [...this.#static.values()].some(({ key, value }) => {
      const row = rowOf(key)
      return row.kafkaDefault !== undefined && Number(value) > Number(row.default)
    })
    this.#requireValidRetention()
    requireConsistentGroups(this)
    requireReachable(this)
    requireChaosAndCheck(this)
    this.notices = {
      unknown: [...unknown.values()],
      withoutEffect: [...this.#static.values()].filter((setting) => this.#isUnheeded(setting)),
    }
  }

  static of(values: Partial<Record<BrokerKey, string>>): BrokerConfig {
    const settings = Object.entries(values).map(([key, value]) => ({
      key,
      value,
      source: 'options',
    }))
    return new BrokerConfig(settings)
  }

  /** The memory bound of the node, and its budgets. */
  get memory(): NodeMemory {
    this.#memory ??= this.#memoryOn()
    return this.#memory
  }

  /** Makes the defaults of budgets follow the memory of this machine, before they are read. */
  fitTo(machine: Machine | undefined, heapBytes?: () => number): this {
    this.#memory = this.#memoryOn(machine, heapBytes)
    this.#values = new Map()
    return this
  }

  #memoryOn(machine?: Machine, heapBytes?: () => number): NodeMemory {
    const set = this.#static.get(MEMORY_KEY)
    const parsed = set && parseValue(rowOf(MEMORY_KEY), set.value)
    const bytes = parsed && 'value' in parsed ? parsed.value : undefined
    return new NodeMemory(this, typeof bytes === 'number' ? bytes : undefined, machine, heapBytes)
  }

  /**
   * Returns the value in force, following the synonyms of the key. Cheap enough to call for every
   * request.
   */
  get<K extends BrokerKey>(key: K): BrokerValue<K> {
    let value = this.#values.get(key)
    if (value === undefined) {
      value = this.#resolve(key)
      this.#values.set(key, value)
    }
    // The cast is safe, since the key's row determines both the parser and BrokerValue<K>.
    return value as BrokerValue<K>
  }

  /**
   * Returns the value of `listener.name.<listener>.<key>`, or of the key itself if that is not set.
   * SASL keys can also be set for one mechanism of the listener: `scope` is then the prefix of that
   * mechanism (KIP-103, KIP-85).
   */
  getFor<K extends BrokerKey>(listener: string, key: K, scope = ''): BrokerValue<K> {
    const prefix = `listener.name.${listener.toLowerCase()}.`
    const text =
      this.#listenerText(`${prefix}${scope}${key}`) ?? this.#listenerText(`${prefix}${key}`)
    if (text === undefined) return this.get(key)
    const parsed = parseValue(rowOf(key), text)
    if ('reason' in parsed) return this.get(key)
    // The cast is safe, since the key's row determines both the parser and BrokerValue<K>.
    return parsed.value as BrokerValue<K>
  }

  #listenerText(key: string): string | undefined {
    return this.#broker.get(key) ?? this.#cluster.get(key) ?? this.#listenerKeys.get(key)?.value
  }

  /** Reports whether the key or one of its synonyms is set anywhere. */
  isSet(key: BrokerKey): boolean {
    return this.#chain(key).some(({ source }) => source !== ConfigSource.default)
  }

  /** Returns where a static value was written, for error messages of other modules. */
  sourceOf(key: BrokerKey): string {
    return this.#static.get(key)?.source ?? 'default'
  }

  /** Replaces all dynamic values of one scope. Returns the invalid ones, which are left out. */
  setDynamic(scope: DynamicScope, values: ReadonlyMap<string, string>): ConfigError[] {
    const accepted = new Map<string, string>()
    const refused: ConfigError[] = []
    for (const [key, value] of values) {
      const reason = validateDynamic(scope, key, value)
      if (reason === undefined) accepted.set(key, value)
      else refused.push(new ConfigError(key, value, reason, `dynamic ${scope} configuration`))
    }
    const before = this.#values
    const replaced = scope === 'cluster' ? this.#cluster : this.#broker
    if (scope === 'cluster') this.#cluster = accepted
    else this.#broker = accepted
    this.#values = new Map()
    this.#topics = undefined
    this.#groups = undefined
    this.#groupRows = undefined
    this.#announce(before, changedListenerKeys(replaced, accepted))
    return refused
  }

  /** The static values that are in force. */
  get settings(): readonly Setting[] {
    return [...this.#static.values(), ...this.#listenerKeys.values()]
  }

  /** Returns the same configuration without dynamic values. */
  withoutDynamic(): BrokerConfig {
    return new BrokerConfig(this.settings).fitTo(this.#memory?.machine)
  }

  /** Returns the same static configuration, with these values for the keys that it lacks. */
  withDefaults(settings: readonly Setting[]): BrokerConfig {
    return new BrokerConfig(settings, this.settings)
  }

  /** Returns the same configuration with other dynamic values for this broker. */
  withBrokerValues(values: ReadonlyMap<string, string>): BrokerConfig {
    const config = this.withoutDynamic()
    config.setDynamic('cluster', this.#cluster)
    config.setDynamic('broker', values)
    return config
  }

  /**
   * Calls `listener` after each dynamic change with the changed keys. A key that has never been
   * read may be missing. Returns a function that removes the listener.
   */
  onChange(listener: ChangeListener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /**
   * Returns the effective configuration of a topic. The same overrides yield the same object until
   * a dynamic change.
   */
  topicConfig(overrides: Overrides = NO_OVERRIDES): TopicConfig {
    this.#topics ??= new EffectiveConfigs(topicKeyRows, this.#inherited, (given) => {
      const segmentBytes = given['internal.segment.bytes']
      const config = segmentBytes === null ? given : { ...given, 'segment.bytes': segmentBytes }
      return departs(this, 'no common timestamp limit') ? config : withCommonTimestampLimit(config)
    })
    return this.#topics.with(overrides)
  }

  groupConfig(overrides: Overrides = NO_OVERRIDES): GroupConfig {
    this.#groups ??= new EffectiveConfigs(this.groupRows, this.#inherited)
    return this.#groups.with(overrides)
  }

  /**
   * The rows of group keys, with the bounds that this broker configures for them. A bound is
   * widened if the broker's own value lies outside it.
   */
  get groupRows(): ReadonlyMap<string, OverridingRow> {
    this.#groupRows ??= new Map([...groupKeyRows].map(([name, row]) => [name, this.#bounded(row)]))
    return this.#groupRows
  }

  #bounded(row: OverridingRow): OverridingRow {
    const bounds = (['min', 'max'] as const).flatMap((which) => {
      const key = boundOf(row, which)
      if (key === undefined || row.brokerKey === undefined) return []
      return [[which, Math[which](Number(this.get(key)), Number(this.get(row.brokerKey)))]]
    })
    return { ...row, ...Object.fromEntries(bounds) }
  }

  /**
   * Returns all texts that apply to a key, the highest layer first and, within a layer, the key
   * before its synonyms. The defaults come last.
   */
  layersOf(key: BrokerKey): LayeredValue[] {
    const keys = [key, ...synonymsOf(key)]
    const found: LayeredValue[] = []
    const collect = (source: ConfigSource, textOf: (key: string) => string | null | undefined) => {
      for (const name of keys) {
        const text = textOf(name)
        if (text !== undefined && text !== null) found.push({ key: name, text, source })
      }
    }
    collect(ConfigSource.dynamicBroker, (name) => this.#broker.get(name))
    collect(ConfigSource.dynamicCluster, (name) => this.#cluster.get(name))
    collect(ConfigSource.static, (name) => this.#static.get(name)?.value)
    collect(ConfigSource.default, (name) => {
      const row = brokerKeyRows.get(name)
      return row && formatValue(row, this.#defaultOf(name))
    })
    return found
  }

  /**
   * An object that is replaced with each dynamic change: a key for caching what is derived from the
   * configuration.
   */
  get state(): object {
    return this.#values
  }

  get brokerValues(): ReadonlyMap<string, string> {
    return this.#broker
  }

  get clusterValues(): ReadonlyMap<string, string> {
    return this.#cluster
  }

  /** The `listener.name.…` keys of the static layers, as written. */
  get listenerValues(): ReadonlyMap<string, string> {
    return new Map([...this.#listenerKeys].map(([key, { value }]) => [key, value]))
  }

  /**
   * Returns the layers of a key by precedence: the key itself in any layer, then its synonyms, then
   * the defaults.
   */
  #chain(key: BrokerKey): LayeredValue[] {
    const layers = this.layersOf(key)
    const order = [key, ...synonymsOf(key)]
    const isDefault = (layer: LayeredValue) => layer.source === ConfigSource.default
    return layers.sort(
      (a, b) =>
        Number(isDefault(a)) - Number(isDefault(b)) || order.indexOf(a.key) - order.indexOf(b.key),
    )
  }

  #resolve(key: BrokerKey): Value {
    const row = rowOf(key)
    const isGiven = this.#static.has(key) || this.#cluster.has(key) || this.#broker.has(key)
    // A start resolves hundreds of keys, of which few have more than their default.
    const winner = isGiven || row.synonyms !== undefined ? this.#chain(key)[0] : undefined
    if (winner === undefined) return this.#defaultOf(key)
    if (winner.source === ConfigSource.default) {
      return scaled(key, winner.key, this.#defaultOf(winner.key))
    }
    const parsed = parseValue(rowOf(winner.key), winner.text)
    return 'value' in parsed ? scaled(key, winner.key, parsed.value) : this.#defaultOf(key)
  }

  #defaultOf(key: string): Value {
    const fixed = this.#fixedDefaultOf(rowOf(key))
    return this.memory.defaultOf(key, fixed) ?? fixed
  }

  #fixedDefaultOf(row: KeyRow): Value {
    if (row.impliedBy !== undefined && this.#static.has(row.impliedBy)) return true
    const ofRelease = this.#releaseDefaults?.get(row)
    if (ofRelease !== undefined) return ofRelease
    if (this.#hasKafkaTimes && row.kafkaDefault !== undefined) return row.kafkaDefault
    return this.#ephemeral && row.ephemeralDefault !== undefined
      ? row.ephemeralDefault
      : row.default
  }

  /** Returns the value of a topic or group key without an override. */
  readonly #inherited = (row: OverridingRow): Value =>
    row.brokerKey === undefined ? row.default : this.get(row.brokerKey)

  /**
   * Throws `ConfigError` for a log retention of 0. As in Kafka, only the key in force is checked,
   * not its overridden synonyms in other units.
   */
  #requireValidRetention(): void {
    const key = 'log.retention.ms'
    const reason = rowOf(key).ownCheck?.(String(this.get(key)))
    const [applied] = this.#chain(key)
    if (reason === undefined || applied === undefined) return
    const source = this.#static.get(applied.key)?.source ?? 'default'
    throw new ConfigError(applied.key, applied.text, reason, source)
  }

  #isUnheeded({ key, value }: Setting): boolean {
    const row = rowOf(key)
    const isCommonLimit = key === 'log.message.timestamp.difference.max.ms'
    if (isCommonLimit && !departs(this, 'no common timestamp limit')) return false
    return row.effect === 'none' && value !== formatValue(row, this.#defaultOf(key))
  }

  #announce(before: ReadonlyMap<BrokerKey, Value>, changed: Set<BrokerKey>): void {
    for (const [key, value] of before) {
      const now: Value = this.get(key)
      if (String(now) !== String(value)) changed.add(key)
    }
    if (changed.size === 0) return
    for (const listener of this.#listeners) listener(changed)
  }
}

/** Reports whether the key, or the key that it sets for one listener, exists. */
export function isKnownKey(key: string): boolean {
  return isBrokerKey(keyOfListenerKey(key) ?? key)
}

/** Reports whether a setting names a file or folder of the machine, also for one listener. */
export function namesPath({ key, value }: Setting): boolean {
  const rule = brokerKeyRows.get(keyOfListenerKey(key) ?? key)?.namesPath
  const text = value.trim()
  return rule === true || (text !== '' && rule?.(text) === true)
}

/** Returns why a value cannot be set dynamically, or undefined if it can. */
export function validateDynamic(
  scope: DynamicScope,
  key: string,
  value: string,
): string | undefined {
  const ofListener = keyOfListenerKey(key)
  const row = brokerKeyRows.get(ofListener ?? key)
  if (row === undefined) return 'is not a broker configuration'
  if (row.dynamic === undefined)
    return 'cannot be changed while the broker runs: it needs a restart'
  if (row.dynamic === 'broker' && scope === 'cluster')
    return 'can only be set for individual brokers'
  const { dynamicMin: min } = row
  const parsed = parseValue(min === undefined ? row : { ...row, min }, value)
  return 'reason' in parsed ? parsed.reason : undefined
}

function requireValid(key: BrokerKey, { key: written, value, source }: Setting): void {
  const parsed = parseValue(rowOf(key), value)
  if ('reason' in parsed) throw new ConfigError(written, value, parsed.reason, source)
}

/**
 * Matches `listener.name.<name>.<key>`, which sets a key for one listener. The module that opens
 * the listener reads these.
 */
function isListenerKey(key: string): boolean {
  return key.startsWith(LISTENER_PREFIX)
}

const LISTENER_PREFIX = 'listener.name.'

/**
 * Returns the broker key in `listener.name.<name>.<key>` or
 * `listener.name.<name>.<mechanism>.<key>`. Listener names may contain dots, so the longest suffix
 * that is a key counts.
 */
export function keyOfListenerKey(text: string): BrokerKey | undefined {
  if (!isListenerKey(text)) return undefined
  // Only the last 200 characters are searched: no key is longer, and more would take quadratic
  // time.
  let dot = text.indexOf('.', Math.max(LISTENER_PREFIX.length, text.length - 200))
  while (dot !== -1) {
    const rest = text.slice(dot + 1)
    if (isBrokerKey(rest)) return rest
    dot = text.indexOf('.', dot + 1)
  }
  return undefined
}

function changedListenerKeys(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): Set<BrokerKey> {
  const changed = new Set<BrokerKey>()
  for (const text of new Set([...before.keys(), ...after.keys()])) {
    const key = before.get(text) === after.get(text) ? undefined : keyOfListenerKey(text)
    if (key !== undefined) changed.add(key)
  }
  return changed
}

function synonymsOf(key: BrokerKey): string[] {
  return rowOf(key).synonyms?.map((synonym) => synonym.key) ?? []
}

/**
 * Converts a value from the unit of a synonym, such as hours, to that of the key. Negative values
 * mean "unlimited" in any unit.
 */
export function scaled(key: BrokerKey, from: string, value: Value): Value {
  if (typeof value !== 'number' || value < 0 || from === key) return value
  const factor = rowOf(key).synonyms?.find((synonym) => synonym.key === from)?.factor ?? 1
  return Math.min(value * factor, Number.MAX_SAFE_INTEGER)
}

function rowOf(key: string): KeyRow {
  const row = brokerKeyRows.get(key)
  if (row === undefined) throw new TypeError(`no such configuration key: ${key}`)
  return row
}
