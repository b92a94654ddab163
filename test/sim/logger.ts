import type { Logger } from '../../src/env/env.ts'

const MAX_LINES = 10_000

/** Keeps log lines for the report of a failing run. */
export class SimLogger implements Logger {
  readonly level = 'info'
  readonly lines: string[]
  /** Also called for the lines of children, for those of the level debug, and beyond the limit. */
  onLine: (fields: object, message: string) => void = () => undefined
  readonly #fields: Record<string, unknown>
  readonly #nowMs: () => number

  constructor(nowMs: () => number, lines: string[] = [], fields: Record<string, unknown> = {}) {
    this.#nowMs = nowMs
    this.lines = lines
    this.#fields = fields
  }

  trace(): void {
    // Below the log level.
  }

  debug(fields: object, message: string): void {
    this.onLine(fields, message)
  }

  info(fields: object, message: string): void {
    this.#keep('info', fields, message)
  }

  warn(fields: object, message: string): void {
    this.#keep('warn', fields, message)
  }

  error(fields: object, message: string): void {
    this.#keep('error', fields, message)
  }

  isLevelEnabled(level: string): boolean {
    return level !== 'trace' && level !== 'debug'
  }

  child(fields: Record<string, unknown>): Logger {
    const child = new SimLogger(this.#nowMs, this.lines, { ...this.#fields, ...fields })
    child.onLine = (...line) => this.onLine(...line)
    return child
  }

  #keep(level: string, fields: object, message: string): void {
    this.onLine(fields, message)
    if (this.lines.length >= MAX_LINES) return
    const facts = JSON.stringify({ ...this.#fields, ...fields }, (_key, value) =>
      value instanceof Error ? value.stack : value,
    )
    this.lines.push(`${this.#nowMs().toFixed(3)} ${level} ${message} ${facts}`)
  }
}
