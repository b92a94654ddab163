/**
 * The levels of the process's log, which can change while it runs. A level applies until the
 * process ends.
 */
export interface LogLevels {
  /**
   * Returns the level in force for each logger, by name. `root` is the one from which the others
   * inherit theirs.
   */
  current(): ReadonlyMap<string, string>
  set(logger: string, level: string): void
  /** Makes a logger inherit the level of `root` again. */
  unset(logger: string): void
}

export const ROOT_LOGGER = 'root'
