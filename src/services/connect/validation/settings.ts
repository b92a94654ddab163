/** The valid config of a connector, in the parts that its worker needs. */
import type { Config, ConnectorDefinition, PluginDefinition } from '../plugins/definition.ts'
import type { TopicGroup } from './topic-groups.ts'

export interface Configured<Definition extends PluginDefinition = PluginDefinition> {
  readonly definition: Definition
  /** Without prefix, with defaults, trimmed, and with listed values spelt as in the definition. */
  readonly config: Config
}

export interface Settings {
  readonly name: string
  /** Its config has Connect's common keys too. */
  readonly connector: Configured<ConnectorDefinition>
  readonly keyConverter: Configured
  readonly valueConverter: Configured
  readonly transforms: readonly (Configured & {
    readonly alias: string
    readonly predicate: Configured | undefined
  })[]
  /** Sentences about the keys that have no effect. */
  readonly warnings: readonly string[]
  /** A sink has one of these two. */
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
  /** For the topics that a source creates. */
  readonly topicGroups: readonly TopicGroup[]
}
