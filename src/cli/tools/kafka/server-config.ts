import { resolve } from 'node:path'
import {
  ForeignDirectory,
  type MetaProperties,
  readMetaProperties,
  requireClaimable,
} from '../../../broker/log/directories/meta-properties.ts'
import { BrokerConfig } from '../../../config/broker-config.ts'
import { ConfigError } from '../../../config/config-error.ts'
import { withProvidedValues } from '../../../config/config-providers.ts'
import { environmentSettings } from '../../../config/environment.ts'
import { lenientText, textReader } from '../../../config/file-text.ts'
import { PropertiesError } from '../../../config/properties.ts'
import { fileSettings, withOldNames } from '../../../config/settings.ts'
import type { Disk } from '../../../env/env.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'

/**
 * Loads the configuration as a broker would, including the environment, where containers have most
 * of it.
 */
export function serverConfig(path: string, { terminal }: ToolContext): BrokerConfig {
  const read = textReader((file) => terminal.readFile(file))
  try {
    const { settings } = environmentSettings(terminal.variables, read)
    const written = [...fileSettings(read(path, lenientText), path), ...settings]
    return new BrokerConfig(withOldNames(withProvidedValues(written, terminal.variables, read)))
  } catch (error) {
    if (!(error instanceof Error)) throw error
    const isKnown = error instanceof ConfigError || error instanceof PropertiesError
    throw new ToolFailure(isKnown ? error.message : `cannot read ${path}: ${error.message}`)
  }
}

export function directoriesOf(config: BrokerConfig): string[] {
  return config.get('log.dirs').map((directory) => resolve(directory))
}

/** Reads a directory's meta.properties. Returns undefined if the directory is unused. */
export function metaOf(disk: Disk, directory: string): MetaProperties | undefined {
  try {
    requireClaimable(disk, directory)
    return readMetaProperties(disk, directory)
  } catch (error) {
    if (!(error instanceof ForeignDirectory)) throw error
    throw new ToolFailure(error.message)
  }
}
