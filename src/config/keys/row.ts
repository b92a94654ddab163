/**
 * Kafka's type names. They determine parsing, the TypeScript type, and the type code of
 * DescribeConfigs.
 */
export type ValueType =
  'boolean' | 'string' | 'int' | 'short' | 'long' | 'double' | 'list' | 'class' | 'password'

export type Value = string | number | boolean | readonly string[] | null

/**
 * A key that applies if the row's own key is not set. `factor` converts its unit to that of the
 * row.
 */
export interface Synonym {
  readonly key: string
  readonly factor: number
}

export interface KeyRow {
  readonly type: ValueType
  readonly default: Value
  /** Replaces `default` if `ottla.storage` is `memory`, where no data has to be durable. */
  readonly ephemeralDefault?: Value
  /**
   * Kafka's default for a timeout that detects a silent node. These timeouts must fit each other,
   * so all of them get Kafka's defaults if any is set to more than its `default`.
   */
  readonly kafkaDefault?: number
  /** The name of another key. If that key is set statically, this key's default is true. */
  readonly impliedBy?: string
  readonly min?: number
  readonly max?: number
  /**
   * Replaces `min` while the broker runs, where a lower value would lock out all clients, even
   * those that could undo it.
   */
  readonly dynamicMin?: number
  /** The only valid values; for lists, the only valid elements. */
  readonly values?: readonly string[]
  /** Converts other accepted spellings of a value or a list's element to those in `values`. */
  readonly spelledAs?: (text: string) => string
  /** For lists with `values`: whether the list may be empty. */
  readonly mayBeEmpty?: boolean
  /** Checks what min, max and values cannot express. Returns the reason for a refusal. */
  readonly check?: (value: string) => string | undefined
  /**
   * Like `check`, for the broker's key only, not for the key of topics or groups that inherits its
   * value.
   */
  readonly ownCheck?: (value: string) => string | undefined
  /**
   * Set if the key can change while the broker runs: `cluster` for all brokers or single ones,
   * `broker` for single ones only.
   */
  readonly dynamic?: 'cluster' | 'broker'
  /** The topic key that inherits this key's value. */
  readonly topicKey?: string
  /** The group key that inherits this key's value. */
  readonly groupKey?: string
  readonly synonyms?: readonly Synonym[]
  /**
   * `none`: accepted but not implemented, which the log says. `moot`: there is nothing here that
   * the key could affect, such as threads or JVM buffers, so that ignoring it breaks no promise.
   */
  readonly effect?: 'none' | 'moot'
  /**
   * True for keys that DescribeConfigs returns only while they are set: Kafka does the same, or
   * does not have them.
   */
  readonly listedIfSet?: true
  /**
   * Set if the value names a file or folder of the machine: always, or if the function says so. The
   * admin port refuses such settings.
   */
  readonly namesPath?: true | ((value: string) => boolean)
  /** Valid edge values for the simulation. */
  readonly odd?: readonly (string | number | boolean)[]
  readonly doc: string
}

export type KeyRows = Readonly<Record<string, KeyRow>>

export interface BrokerKeyRow extends KeyRow {
  /**
   * `cluster` if all nodes need the same value, because the key decides what is kept, who gets in,
   * or what a client is answered. A joining node takes these values over, and nodes that differ in
   * them say so. `node` for addresses, paths, a node's own login, and the use of its resources.
   */
  readonly scope: 'node' | 'cluster'
}

export type BrokerKeyRows = Readonly<Record<string, BrokerKeyRow>>

/**
 * The TypeScript type of a row's values, derived from its type, its valid values and whether it can
 * be unset.
 */
export type ValueOf<R extends KeyRow> =
  | (R['type'] extends 'boolean'
      ? boolean
      : R['type'] extends 'int' | 'short' | 'long' | 'double'
        ? number
        : R['type'] extends 'list'
          ? readonly ValidText<R>[]
          : ValidText<R>)
  | (R extends { readonly synonyms: readonly Synonym[] } ? never : Extract<R['default'], null>)

type ValidText<R extends KeyRow> = R extends {
  readonly values: readonly (infer V extends string)[]
}
  ? V
  : string

/**
 * Kafka's "no limit", Java's Long.MAX_VALUE, as closely as a number can represent it. Formatted as
 * Long.MAX_VALUE.
 */
export const NO_LIMIT = Number.MAX_SAFE_INTEGER
export const INT_MAX = 2_147_483_647
/** Longest array of the JVM. Kafka uses it as the maximum record size when there is no limit. */
export const MAX_RECORD_BYTES = 2_147_483_639
export const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
export const DAY_MS = 86_400_000
export const KIB = 1024
export const MIB = 1024 * 1024
export const GIB = 1024 * 1024 * 1024
