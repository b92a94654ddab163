/** What the REST API knows of a plugin. Definitions load no driver, and open nothing. */

export type Config = Readonly<Record<string, string>>

/** As in Kafka's `ConfigDef`. */
export interface ConfigKey {
  readonly name: string
  readonly type: 'STRING' | 'PASSWORD' | 'BOOLEAN' | 'INT' | 'LONG' | 'LIST' | 'CLASS'
  /** Null if it may be missing. Undefined if it is required. */
  readonly defaultValue?: string | null
  readonly documentation: string
  /** All that are supported, compared without regard to case. */
  readonly values?: readonly string[]
  readonly min?: number
  readonly max?: number
  /** Whether an empty value counts as given, although the key has no default. */
  readonly mayBeEmpty?: boolean
  /** Whether `check` compiles it with RE2. */
  readonly isPattern?: boolean
  /** Whether its value is not trimmed. */
  readonly keepsBlanks?: boolean
}

export interface Problem {
  readonly key: string
  /** Says what to do. */
  readonly message: string
}

export interface Unsupported {
  readonly only?: string
  readonly advice?: string
}

/** Keys that have no effect if `condition` is truthy. `cause` completes "KEY has no effect …". */
export type WithoutEffect = readonly [keys: readonly string[], condition: unknown, cause: string]

export interface PluginDefinition {
  /** The name of the Java class that it stands for. It is accepted without its package too. */
  readonly className: string
  readonly type: 'source' | 'sink' | 'converter' | 'transformation' | 'predicate'
  /** Any other key is refused by name. */
  readonly keys: readonly ConfigKey[]
  /**
   * Keys of the Java class that are not supported, with what to do instead. Each is accepted with
   * the value that means what this plugin does anyway, if it has one. `prefix.*` stands for many.
   */
  readonly unsupported?: Readonly<Record<string, Unsupported>>
  /** Keys that are accepted with any value, as they change no result of the Java class either. */
  readonly ignored?: readonly string[]
  /** Rules that `keys` cannot express. It gets valid values, with their defaults. */
  check?(config: Config): readonly Problem[]
  /** A key that has no effect gets a warning in the status, unless it has its default value. */
  withoutEffect?(config: Config, place: Place): readonly WithoutEffect[]
}

/** Where in a connector a plugin is used. */
export interface Place {
  readonly isSink: boolean
  /** The prefix of the plugin's keys, such as `key.converter.`. */
  readonly prefix: string
}

export interface ConnectorDefinition extends PluginDefinition {
  readonly type: 'source' | 'sink'
  /** The hosts and folders that it would open. The config has passed `check`. */
  locations(config: Config): readonly Location[]
}

export type Location =
  | { readonly key: string; readonly host: string; readonly port: number }
  | { readonly key: string; readonly folder: string }
