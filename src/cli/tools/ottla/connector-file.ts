import { basename } from 'node:path'
import { HIDDEN } from '../../../base/secrets.ts'
import { fileText, lenientText } from '../../../config/file-text.ts'
import type { Config } from '../../../services/connect/plugins/definition.ts'
import { ConfigShapeError } from '../../../services/connect/rest/config-json.ts'
import {
  connectorInText,
  looksLikeJson,
  MAX_CONFIG_LENGTH,
} from '../../../services/connect/rest/config-text.ts'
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
  return looksLikeJson(text) || /\.json$/i.test(path)
}

export function connectorIn(text: string, path: string): ConnectorFile {
  const source = path === '-' ? 'standard input' : path
  const refusal = (reason: string) => new ToolFailure(`${source} ${reason}`)
  if (text.trim() === '') throw refusal('is empty')
  if (text.length > MAX_CONFIG_LENGTH) throw refusal('is too large for the config of a connector')
  if (text.includes('\0')) throw refusal('is not UTF-8 text; expected JSON or properties')
  let file: Omit<ConnectorFile, 'source'>
  try {
    file = connectorInText(text, isJson(text, path))
  } catch (error) {
    if (!(error instanceof ConfigShapeError)) throw error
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
