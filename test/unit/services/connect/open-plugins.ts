import { nodeHttp } from '../../../../src/env/node/http/http.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { openConverter } from '../../../../src/services/connect/converters/open.ts'
import type { Config } from '../../../../src/services/connect/plugins/definition.ts'
import type { ConverterContext } from '../../../../src/services/connect/plugins/task.ts'
import { openTransform } from '../../../../src/services/connect/transforms/open.ts'
import { validate } from '../../../../src/services/connect/validation/validate.ts'

export const FILE_SINK: Config = {
  name: 'lake',
  'connector.class': 'S3SinkConnector',
  topics: 'orders',
  'store.url': 'file:///lake',
  'format.class': 'io.confluent.connect.s3.format.parquet.ParquetFormat',
  'flush.size': '1000',
}

export const prefixed = (prefix: string, config: Config): Config =>
  Object.fromEntries(Object.entries(config).map(([key, value]) => [`${prefix}.${key}`, value]))

export const problemsOf = (config: Config) => validate({ ...FILE_SINK, ...config }).problems

/** With the defaults that validation adds. */
export function settingsOf(config: Config) {
  const { settings, problems } = validate({ ...FILE_SINK, ...config })
  if (settings === undefined) throw new Error(JSON.stringify(problems))
  return settings
}

export function converterOf(name: string, own: Config = {}, more: Partial<ConverterContext> = {}) {
  const given = { 'value.converter': name, ...prefixed('value.converter', own) }
  const { definition, config } = settingsOf(given).valueConverter
  const { signal } = new AbortController()
  const context = { isKey: false, http: nodeHttp, refuseAddress: () => undefined, signal }
  return openConverter(definition.className, config, { logger: quietLogger, ...context, ...more })
}

export function transformOf(type: string, own: Config = {}, logger = quietLogger) {
  const given = { transforms: 't', ...prefixed('transforms.t', { type, ...own }) }
  const { definition, config } = settingsOf(given).transforms[0]!
  return openTransform(definition.className, config, logger)
}

/** A logger that keeps the texts of its warnings and errors, as the status of a connector does. */
export function statusLogger() {
  const warnings: string[] = []
  const warn = (_: object, text: string) => void warnings.push(text)
  return { warnings, logger: { ...quietLogger, warn, error: warn } }
}
