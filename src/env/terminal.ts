/** A file or a pipe that is open for reading. */
export interface Input {
  readonly chunks: AsyncIterable<Buffer>
  /** The size of the file, or undefined for a pipe. */
  readonly sizeBytes: number | undefined
}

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
  /** Whether standard error is a terminal. */
  readonly isWatched: boolean
  /** Writes to standard output. */
  write(content: string | Buffer): void
  /** Resolves when the reader of standard output can take more. Absent if writes never wait. */
  drained?(): Promise<void>
  /** Writes to standard error. */
  complain(text: string): void
  /** Returns standard input up to its end. */
  input(): AsyncIterable<Buffer>
  /** Opens a file, or else standard input. Throws the errors of the file system. */
  open(path: string | undefined): Input
  /** Reads a whole file. Throws the errors of the file system. */
  readFile(path: string): Buffer
  /**
   * Calls `run` at the first request to stop, such as Ctrl-C. The second one ends the process at
   * once.
   */
  onStop(run: () => void): void
  /** From now on the command runs to its end, even if nobody reads its output any more. */
  outliveReaders(): void
}
