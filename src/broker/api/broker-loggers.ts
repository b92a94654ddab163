import { ErrorCode, type IncrementalAlterConfigsRequest, KafkaError } from '#protocol'
import { AlterOperation } from '../../config/alter.ts'
import { ConfigSource } from '../../config/broker-config.ts'
import type { ConfigEntry } from '../../config/describe.ts'
import { ROOT_LOGGER } from '../../env/log-levels.ts'
import type { BrokerContext } from './request-context.ts'

type AlteredLoggers = Pick<
  IncrementalAlterConfigsRequest['resources'][number],
  'resourceName' | 'configs'
>
type LoggingContext = Pick<BrokerContext, 'brokerId' | 'logger' | 'logLevels'>

const LEVELS = ['FATAL', 'ERROR', 'WARN', 'INFO', 'DEBUG', 'TRACE']

/** Throws if the resource is another broker, whose configuration this one does not know. */
export function requireThisBroker({ brokerId }: LoggingContext, resourceName: string): void {
  if (resourceName === String(brokerId)) return
  const reason = `this is broker ${brokerId}: send requests about another broker to that one`
  throw new KafkaError(ErrorCode.INVALID_REQUEST, reason)
}

/** Returns the level of each logger: that of the root, and those of the modules of the broker. */
export function describeLoggers({ logger, logLevels }: LoggingContext): ConfigEntry[] {
  const levels = logLevels?.current() ?? new Map([[ROOT_LOGGER, logger.level]])
  return [...levels].map(([name, level]) => ({
    name,
    value: level === 'silent' ? 'OFF' : level.toUpperCase(),
    source: ConfigSource.dynamicBrokerLogger,
    synonyms: [],
    typeCode: 0,
    readOnly: logLevels === undefined,
    sensitive: false,
    documentation: 'The level from which this logger writes messages.',
  }))
}

/** Changes the levels of all given loggers or of none, until the process ends (KIP-412). */
export function alterLoggers(
  broker: LoggingContext,
  { resourceName, configs }: AlteredLoggers,
  validateOnly: boolean,
): void {
  requireThisBroker(broker, resourceName)
  const { logger, logLevels } = broker
  if (logLevels === undefined) {
    const reason = 'the application that contains this broker sets its log levels'
    throw new KafkaError(ErrorCode.INVALID_REQUEST, reason)
  }
  if (new Set(configs.map(({ name }) => name)).size < configs.length) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, 'a logger is altered twice in one request')
  }
  const known = logLevels.current()
  for (const config of configs) requireValid(config, known)
  if (validateOnly) return
  for (const { name, configOperation, value } of configs) {
    const isDeleted = configOperation === AlterOperation.delete || value === null
    // Nothing else records the change. It is logged first, since it may silence this logger.
    logger.warn({ logger: name, level: isDeleted ? ROOT_LOGGER : value }, 'log level changes')
    if (isDeleted) logLevels.unset(name)
    else logLevels.set(name, value.toLowerCase())
  }
}

function requireValid(
  { name, value, configOperation }: AlteredLoggers['configs'][number],
  known: ReadonlyMap<string, string>,
): void {
  if (configOperation !== AlterOperation.set && configOperation !== AlterOperation.delete) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, 'levels of loggers can only be set and deleted')
  }
  if (!known.has(name)) {
    const reason = `there is no logger ${name}, only ${[...known.keys()].join(', ')}`
    throw new KafkaError(ErrorCode.INVALID_CONFIG, reason)
  }
  if (configOperation === AlterOperation.delete) {
    if (name !== ROOT_LOGGER) return
    throw new KafkaError(
      ErrorCode.INVALID_REQUEST,
      'the level of the root logger cannot be deleted',
    )
  }
  if (value === null) throw new KafkaError(ErrorCode.INVALID_REQUEST, `${name} has no value`)
  if (LEVELS.includes(value)) return
  const reason = `${name} cannot have the level ${value}, only ${LEVELS.join(', ')}`
  throw new KafkaError(ErrorCode.INVALID_CONFIG, reason)
}
