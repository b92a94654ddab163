/** Reads a connector's config as people write it, in a file or in the console's form. */
import { isExactObject, member, parseExactJson } from '../../../base/json/exact-json.ts'
import { PropertiesError, parseProperties } from '../../../config/properties.ts'
import type { Config } from '../plugins/definition.ts'
import { ConfigShapeError, configIn } from './config-json.ts'

export interface WrittenConnector {
  readonly config: Config
  readonly initialState?: string | undefined
}

/** That of a request to the REST API. */
export const MAX_CONFIG_LENGTH = 1024 * 1024

export function looksLikeJson(text: string): boolean {
  return /^\s*([{[]|\/[/*])/.test(text)
}

/** Reads JSON, flat or as `{name, config}`, or properties. Throws `ConfigShapeError`. */
export function connectorInText(text: string, isJson = looksLikeJson(text)): WrittenConnector {
  try {
    return isJson ? inJson(text) : inProperties(text)
  } catch (error) {
    const isMistake = error instanceof SyntaxError || error instanceof PropertiesError
    throw isMistake ? new ConfigShapeError(error.message) : error
  }
}

function inJson(text: string): WrittenConnector {
  const json = parseExactJson(text, { allowsComments: true })
  if (!isExactObject(json) || member(json, 'config') === undefined) {
    return { config: configIn(json) }
  }
  const config = configIn(member(json, 'config'))
  const [name, state] = [member(json, 'name'), member(json, 'initial_state')]
  const initialState = typeof state === 'string' ? state : undefined
  if (typeof name !== 'string') return { config, initialState }
  if ((config['name'] ?? name).trim() !== name.trim()) {
    throw new ConfigShapeError('it has one name outside its config, and another inside')
  }
  return { config: { ...config, name }, initialState }
}

function inProperties(text: string): WrittenConnector {
  const entries = parseProperties(text).map(({ key, value }) => [key, value.trim()] as const)
  const config = Object.fromEntries(entries)
  if ('apiVersion' in config || 'config' in config || 'services' in config) {
    throw new ConfigShapeError('it looks like YAML; save the config as JSON or as properties')
  }
  if (/^["']/.test(config['connector.class'] ?? '')) {
    throw new ConfigShapeError('in properties, quotes are a part of the value; leave them out')
  }
  return { config }
}
