import { type Logger as PinoLogger, pino } from 'pino'
import { escapeControlsInLines } from '../../../base/escape-controls.ts'
import type { Logger } from '../../env.ts'
import type { LogLevels } from '../../log-levels.ts'
import { LineWriter } from './line-writer.ts'
import { PinoLevels } from './pino-levels.ts'
import { prettyLine } from './pretty-line.ts'

export interface LogOptions {
  readonly level: string
  readonly format: 'pretty' | 'json'
  readonly hasColour: boolean
  /** The descriptor that the log is written to, such as 1 for standard output. */
  readonly fileDescriptor: number
}

/** The log of the process, written by pino on this thread. */
export class ProcessLog {
  readonly logger: Logger
  readonly levels: LogLevels
  readonly #writer: LineWriter

  constructor(options: LogOptions) {
    const writer = new LineWriter(options.fileDescriptor)
    // Control characters are escaped in JSON too, since `docker logs` shows it on terminals.
    const formatted = (line: string) =>
      options.format === 'json' ? escapeControlsInLines(line) : prettyLine(line, options.hasColour)
    const logger: PinoLogger = pino(
      {
        level: options.level,
        base: null,
        timestamp: pino.stdTimeFunctions.isoTime,
        formatters: { level: (level) => ({ level }) },
      },
      { write: (line) => writer.write(formatted(line)) },
    )
    this.levels = new PinoLevels(logger)
    this.logger = logger
    this.#writer = writer
  }

  /** Writes text between the log lines, in order. */
  print(text: string): void {
    this.#writer.write(text)
  }

  drain(timeoutMs?: number): Promise<void> {
    return this.#writer.drain(timeoutMs)
  }

  flush(): void {
    this.#writer.flush()
  }
}
