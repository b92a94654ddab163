import { CONVERTERS } from '../converters/definitions.ts'
import { s3Sink } from '../files/definition.ts'
import { TRANSFORMS } from '../transforms/definitions.ts'
import type { ConnectorDefinition, PluginDefinition } from './definition.ts'

export interface Plugins {
  readonly connectors: readonly ConnectorDefinition[]
  readonly converters: readonly PluginDefinition[]
  readonly transforms: readonly PluginDefinition[]
}

export const PLUGINS: Plugins = {
  connectors: [s3Sink],
  converters: CONVERTERS,
  transforms: TRANSFORMS,
}
