import { CONVERTERS, type ConverterDefinition } from '../converters/definitions.ts'
import { s3Sink } from '../files/definition.ts'
import type { ConnectorDefinition, PluginDefinition } from '../plugins/definition.ts'
import { confluentPostgresSink, postgresSink } from '../postgres/sink/definition.ts'
import { postgresSource } from '../postgres/source/definition.ts'
import { TRANSFORMS } from '../transforms/definitions.ts'
import { PREDICATES } from '../transforms/kafka-definitions.ts'

export interface Plugins {
  readonly connectors: readonly ConnectorDefinition[]
  readonly converters: readonly ConverterDefinition[]
  readonly transforms: readonly PluginDefinition[]
  readonly predicates: readonly PluginDefinition[]
}

/** All built-in plugins. If two classes have the same short name, it means the first. */
export const PLUGINS: Plugins = {
  connectors: [postgresSource, postgresSink, confluentPostgresSink, s3Sink],
  converters: CONVERTERS,
  transforms: TRANSFORMS,
  predicates: PREDICATES,
}
