// The log of the services goes through that of the broker, which has the format and the file.

import type { Logger } from '../../env/env.ts'
import { AUDIT } from '../../security/audit-log.ts'
import type { BrokerFunctions } from './contract.ts'

const LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent']

/** Returns the logger for the process of the services. `level` returns the broker's log level. */
export function sendingLogger(
  send: BrokerFunctions['log'],
  level: () => string,
  bindings: object = {},
): Logger {
  const isLevelEnabled = (asked: string) => LEVELS.indexOf(asked) >= LEVELS.indexOf(level())
  const at = (own: Parameters<typeof send>[0]) => (fields: object, message: string) => {
    if (isLevelEnabled(own)) send(own, asJson({ ...bindings, ...fields }), message)
  }
  return {
    get level() {
      return level()
    },
    trace: at('trace'),
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    isLevelEnabled,
    // Those whom the audit log records must not be able to turn it off by changing the level.
    child: (more) =>
      sendingLogger(send, isAudit(more) ? () => 'info' : level, { ...bindings, ...more }),
  }
}

export function isAudit(fields: object): boolean {
  return Reflect.get(fields, 'name') === AUDIT
}

function asJson(fields: object): string {
  try {
    return JSON.stringify(fields, (_name, value: unknown) => {
      if (typeof value === 'bigint') return String(value)
      if (!(value instanceof Error)) return value
      const { name, message, stack, cause } = value
      return { ...value, name, message, stack, cause }
    })
  } catch (error) {
    return JSON.stringify({ unprintable: String(error) })
  }
}

/** Returns the fields of a line for the broker's logger. */
export function fieldsOf(json: string): object {
  const fields: { err?: unknown } = JSON.parse(json)
  // pino prints the name of the constructor as the type of an error, or without one, its `name`.
  if (fields.err instanceof Object) Object.setPrototypeOf(fields.err, null)
  return fields
}
