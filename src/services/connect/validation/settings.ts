/** The valid config of a connector, in the parts that its worker needs. */
import type { Config, ConnectorDefinition, PluginDefinition } from '../plugins/definition.ts'
import type { TopicGroup } from './topic-groups.ts'

export interface Configured<Definition extends PluginDefinition = PluginDefinition> {
  readonly definition: Definition
  /** The plugin's keys without their prefix, with defaults and with normalized values. */
  readonly config: Config
}

export interface Settings {
  readonly name: string
  /** The connector's own config, which includes the keys that all connectors have. */
  readonly connector: Configured<ConnectorDefinition>
  readonly keyConverter: Configured
  readonly valueConverter: Configured
  readonly transforms: readonly (Configured & {
    readonly alias: string
    readonly predicate: Configured | undefined
  })[]
  /** Sentences about the keys that have no effect. */
  readonly warnings: readonly string[]
  /** A sink has either `topics` or `topicsRegex`. */
  readonly topics: readonly string[]
  readonly topicsRegex: string | undefined
  readonly errors: {
    readonly isTolerant: boolean
    readonly isLogged: boolean
    readonly logsOrigin: boolean
    readonly deadLetters:
      | { readonly topic: string; readonly replicationFactor: number; readonly hasHeaders: boolean }
      | undefined
  }
  /** The settings for the topics that a source creates. */
  readonly topicGroups: readonly TopicGroup[]
}
