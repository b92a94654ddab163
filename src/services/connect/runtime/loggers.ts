import { HttpError } from '../../../http/http-error.ts'
import { LOG_LEVELS, type LogLevel } from './task.ts'

/** A logger's level, in the form of Connect's REST API. */
export interface LoggerLevel {
  readonly level: LogLevel
  readonly last_modified: number | null
}

const ROOT = 'root'
const NAME = /^[\w.$-]{1,200}$/
const MAX_LOGGERS = 1_000

/**
 * The log levels of the connectors on this node, until it stops. As in Java, the logger of a
 * connector is named by its class, and inherits from its packages and from `root`.
 */
export class Loggers {
  readonly #levels = new Map<string, LoggerLevel>()

  constructor(level: LogLevel, classNames: readonly string[]) {
    for (const name of [ROOT, ...classNames]) this.#levels.set(name, { level, last_modified: null })
  }

  get all(): Readonly<Record<string, LoggerLevel>> {
    return Object.fromEntries(this.#levels)
  }

  levelOf(className: string): LogLevel {
    return this.#levels.get(className)?.level ?? 'INFO'
  }

  /** Sets the level of a logger and those below it, and returns their names. */
  set(name: string, text: string, nowMs: number): string[] {
    const level = LOG_LEVELS.find((each) => each === text.toUpperCase())
    if (level === undefined) throw new HttpError(400, `a level is one of ${LOG_LEVELS.join(', ')}`)
    if (!NAME.test(name)) throw new HttpError(400, 'a logger is root, or a Java class or package')
    if (!this.#levels.has(name) && this.#levels.size >= MAX_LOGGERS) {
      throw new HttpError(429, `a worker has at most ${MAX_LOGGERS} loggers`)
    }
    const isRoot = name.toLowerCase() === ROOT
    const below = [...this.#levels.keys()].filter((each) => isRoot || each.startsWith(`${name}.`))
    const names = isRoot ? below : [name, ...below]
    for (const each of names) this.#levels.set(each, { level, last_modified: nowMs })
    return names.sort()
  }
}
