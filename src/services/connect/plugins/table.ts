import type { ConnectorDefinition, PluginDefinition } from './definition.ts'

export interface Plugins {
  readonly connectors: readonly ConnectorDefinition[]
  readonly converters: readonly PluginDefinition[]
  readonly transforms: readonly PluginDefinition[]
}

export const PLUGINS: Plugins = {
  connectors: [],
  converters: [],
  transforms: [],
}
