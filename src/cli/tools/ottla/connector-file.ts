import { basename } from 'node:path'
import { isExactObject, member, parseExactJson } from '../../../base/json/exact-json.ts'
import { HIDDEN } from '../../../base/secrets.ts'
import { fileText, lenientText } from '../../../config/file-text.ts'
import { PropertiesError, parseProperties } from '../../../config/properties.ts'
import type { Config } from '../../../services/connect/plugins/definition.ts'
import { ConfigShapeError, configIn } from '../../../services/connect/rest/config-json.ts'
import type { ToolContext } from '../context.ts'
import { textIn } from '../input/open-input.ts'
import { ToolFailure } from '../tool-failure.ts'

export interface ConnectorFile {
  /** For messages. */
  readonly source: string
  /** With `name`, unless neither it nor the file has one. */
  readonly config: Config
  readonly initialState?: string | undefined
}

/** That of a request. */
const MAX_LENGTH = 1024 * 1024
const OF_WORKERS = /^(bootstrap\.servers|plugin\.path|(offset|config|status)\.storage\..*)$/

/** Reads JSON, flat or as `{name, config}`, or properties. Throws `ToolFailure`. */
export async function readConnectorFile(path: string, context: ToolContext) {
  const decode = (bytes: Buffer) => {
    const text = lenientText(bytes)
    return isJson(text, path) ? fileText(bytes) : text
  }
  return connectorIn(await textIn(path, context, decode), path)
}

function isJson(text: string, path: string): boolean {
  return /^\s*([{[]|\/[/*])/.test(text) || /\.json$/i.test(path)
}

export function connectorIn(text: string, path: string): ConnectorFile {
  const source = path === '-' ? 'standard input' : path
  const refusal = (reason: string) => new ToolFailure(`${source} ${reason}`)
  if (text.trim() === '') throw refusal('is empty')
  if (text.length > MAX_LENGTH) throw refusal('is too large for the config of a connector')
  if (text.includes('\0')) throw refusal('is not UTF-8 text; expected JSON or properties')
  let file: Omit<ConnectorFile, 'source'>
  try {
    file = isJson(text, path) ? inJson(text) : inProperties(text)
  } catch (error) {
    const isExpected = [SyntaxError, ConfigShapeError, PropertiesError].some(
      (kind) => error instanceof kind,
    )
    if (!isExpected || !(error instanceof Error)) throw error
    throw new ToolFailure(`${source}: ${error.message}`)
  }
  if (!file.config['connector.class']) throw refusal(whyNoConnector(file.config))
  const masked = Object.keys(file.config).find((key) => file.config[key]?.includes(HIDDEN))
  if (masked !== undefined) {
    throw refusal(`has ${HIDDEN} in ${masked}; ottla connector describe --show-secrets prints it`)
  }
  const name = file.config['name']?.trim() || basename(path).replace(/\.\w+$|^-$/, '')
  return { ...file, source, config: name === '' ? file.config : { ...file.config, name } }
}

function inJson(text: string): Omit<ConnectorFile, 'source'> {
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

function inProperties(text: string): Omit<ConnectorFile, 'source'> {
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

function whyNoConnector(config: Config): string {
  if (!Object.keys(config).some((key) => OF_WORKERS.test(key))) {
    return 'has no connector.class; expected the config of a connector, as JSON or properties'
  }
  return [
    'configures a worker of Kafka Connect, not a connector. Leave it out, and give instead',
    '  the cluster:         -b HOST:PORT, and --command-config FILE for TLS and SASL',
    '  default converters:  ottla connect --set ottla.connect.value.converter=CLASS',
  ].join('\n')
}
