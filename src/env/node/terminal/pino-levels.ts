import type { Logger } from 'pino'
import { type LogLevels, ROOT_LOGGER } from '../../log-levels.ts'

/**
 * The levels of a pino logger and of its children that are named by a field `room`. Other children,
 * such as the audit log, keep their level, so that audited clients cannot turn it off.
 */
export class PinoLevels implements LogLevels {
  readonly #root: Logger
  readonly #children = new Map<string, Logger[]>()
  /** The levels that were set for single loggers, by name, and override that of the root. */
  readonly #own = new Map<string, string>()

  /** This object must be created before the root's first child logger. */
  constructor(root: Logger) {
    this.#root = root
    root.onChild = (child) => this.#add(child)
  }

  current(): ReadonlyMap<string, string> {
    const levels = [...this.#children.keys()].map((name) => [name, this.#levelOf(name)] as const)
    return new Map([[ROOT_LOGGER, this.#root.level], ...levels])
  }

  set(logger: string, level: string): void {
    if (logger === ROOT_LOGGER) this.#root.level = level
    else this.#own.set(logger, level)
    this.#apply()
  }

  unset(logger: string): void {
    this.#own.delete(logger)
    this.#apply()
  }

  #add(child: Logger): void {
    const { room } = child.bindings()
    if (typeof room !== 'string') {
      // A child without a level of its own follows that of the root.
      child.level = this.#root.level
      return
    }
    this.#children.set(room, [...(this.#children.get(room) ?? []), child])
    child.level = this.#levelOf(room)
  }

  #levelOf(name: string): string {
    return this.#own.get(name) ?? this.#root.level
  }

  #apply(): void {
    for (const [name, loggers] of this.#children) {
      for (const logger of loggers) logger.level = this.#levelOf(name)
    }
  }
}
