import { pino } from 'pino'
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import type { Logger } from '../../env/env.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import type { BrokerLogger, LogLevel } from '../contract/contract.ts'

export function loggerOf({
  logger = 'silent',
}: {
  readonly logger?: LogLevel | BrokerLogger
}): Logger {
  // Even a silent pino takes time at the start, and at the end of the process, where each instance
  // flushes the standard output.
  if (logger === 'silent') return quietLogger
  if (typeof logger !== 'string') return logger
  return pino({ level: logger, hooks: { streamWrite: escapeControlsInLines } })
}
