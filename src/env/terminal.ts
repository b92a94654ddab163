/** What a command can access of its process. */
export interface Terminal {
  /** Arguments after the name of the program. */
  readonly args: readonly string[]
  readonly variables: Readonly<Record<string, string | undefined>>
  /** Whether standard output is a terminal. */
  readonly isInteractive: boolean
  /** Characters per line of standard output; undefined if unknown. */
  readonly width: number | undefined
  /** Whether standard input is a terminal. */
  readonly isTyped: boolean
  /** Writes to standard output. */
  write(content: string | Buffer): void
  /** Writes to standard error. */
  complain(text: string): void
  /** Returns standard input up to its end. */
  input(): AsyncIterable<Buffer>
  /** Throws the errors of the file system. */
  readFile(path: string): Buffer
  /**
   * Calls `run` at the first request to stop, such as Ctrl-C. The second one ends the process at
   * once.
   */
  onStop(run: () => void): void
}
