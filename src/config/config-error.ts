import { withoutPasswords } from '../base/secrets.ts'

/**
 * An invalid configuration. The message is a single line, meant for the person who wrote the
 * configuration.
 */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'
  readonly key: string
  readonly value: string
  readonly reason: string
  /**
   * Where the value was written, for example `server.properties line 12`, `--set` or `environment
   * variable X`.
   */
  readonly source: string

  constructor(key: string, value: string, reason: string, source: string) {
    super(`${source}: ${value === '' ? key : `${key}=${withoutPasswords(value)}`} ${reason}`)
    this.key = key
    this.value = value
    this.reason = reason
    this.source = source
  }
}

/** A configured key and where it was set. */
export interface Setting {
  readonly key: string
  readonly value: string
  readonly source: string
}
