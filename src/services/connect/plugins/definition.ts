/** The definitions of plugins, for validation and the REST API. They load and open nothing. */

export type Config = Readonly<Record<string, string>>

/** Describes a key of a config, as Kafka's `ConfigDef` does. */
export interface ConfigKey {
  readonly name: string
  readonly type: 'STRING' | 'PASSWORD' | 'BOOLEAN' | 'INT' | 'LONG' | 'LIST' | 'CLASS'
  /** The default is null for an optional key without one, and undefined for a required key. */
  readonly defaultValue?: string | null
  readonly documentation: string
  /** The allowed values, which are compared without regard to case. */
  readonly values?: readonly string[]
  readonly min?: number
  readonly max?: number
  /** Whether an empty value counts as given, although the key has no default. */
  readonly mayBeEmpty?: boolean
  /** True if the value is a regular expression, which counts against the limit on patterns. */
  readonly isPattern?: boolean
  /** True if the value must not be trimmed. */
  readonly keepsBlanks?: boolean
}

export interface Problem {
  readonly key: string
  readonly message: string
}

export interface Unsupported {
  readonly only?: string
  readonly advice?: string
}

/** Keys that have no effect if `condition` is truthy. `cause` completes "KEY has no effect …". */
export type WithoutEffect = readonly [keys: readonly string[], condition: unknown, cause: string]

export interface PluginDefinition {
  /** The name of the Java class that the plugin replaces. Users may leave out the package. */
  readonly className: string
  readonly type: 'source' | 'sink' | 'converter' | 'transformation' | 'predicate'
  /** The supported keys. Validation refuses a key that none of these lists has. */
  readonly keys: readonly ConfigKey[]
  /**
   * Keys of the Java class that are refused, with advice. A key is accepted with the value `only`,
   * which asks for what the plugin does anyway. `prefix.*` matches many keys.
   */
  readonly unsupported?: Readonly<Record<string, Unsupported>>
  /** Keys that are accepted with any value, as they change no result of the Java class either. */
  readonly ignored?: readonly string[]
  /** Like `ignored`, for timeouts and retries. An outage can show these, so each gets a warning. */
  readonly ofOutages?: readonly string[]
  /** Returns more warnings for a valid config whose placeholders are resolved. */
  warnings?(config: Config): readonly string[]
  /** Checks rules that `keys` cannot express. The config has valid values and defaults. */
  check?(config: Config): readonly Problem[]
  /** A key that has no effect gets a warning in the status, unless it has its default value. */
  withoutEffect?(config: Config, place: PluginUse): readonly WithoutEffect[]
}

export interface PluginUse {
  readonly isSink: boolean
  /** The prefix of the plugin's keys, such as `key.converter.`. */
  readonly prefix: string
}

export interface ConnectorDefinition extends PluginDefinition {
  readonly type: 'source' | 'sink'
  /** Returns the hosts and folders that a connector with this valid config would open. */
  locations(config: Config): readonly Location[]
}

export type Location =
  | { readonly key: string; readonly host: string; readonly port: number }
  | { readonly key: string; readonly folder: string }
