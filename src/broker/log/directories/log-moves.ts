import { SerialQueue } from '../../../base/serial-queue.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { storageError } from '../disk-errors.ts'
import type { Log } from '../log.ts'
import type { LogContext } from '../log-context.ts'
import {
  folderName,
  folderOfFuture,
  futureFolderName,
  shortenFolderName,
} from '../segments/file-names.ts'
import type { LogDirectory } from './log-directory.ts'
import { LogMove } from './log-move.ts'

export interface LogMovesOptions {
  readonly context: LogContext
  readonly config: BrokerConfig
  readonly directoryOf: (log: Log) => LogDirectory | undefined
  /** Called with the new log, just before it replaces the moved one. */
  readonly onOpened: (log: Log) => void
}

/** An unfinished copy to another directory, left by an earlier process. */
export interface BegunCopy {
  readonly directory: LogDirectory
  readonly futureFolder: string
}

/** The moves of logs to other directories, which run one at a time. */
export class LogMoves {
  readonly #options: LogMovesOptions
  readonly #moves = new Map<Log, { readonly move: LogMove; readonly ended: Promise<void> }>()
  readonly #turns = new SerialQueue()

  constructor(options: LogMovesOptions) {
    this.#options = options
  }

  of(log: Log): LogMove | undefined {
    return this.#moves.get(log)?.move
  }

  /**
   * Moves a log while it is in use. A move already in progress to a different directory is
   * abandoned. Throws `KafkaError` if the directory cannot take the log.
   */
  async begin(log: Log, to: LogDirectory): Promise<void> {
    const { context, directoryOf } = this.#options
    await context.pace.whenWritable(to.path)
    if (this.of(log)?.to === to) return
    const last = await this.giveUp(log)
    const from = directoryOf(last)
    if (from === undefined || from === to) return
    const unique = context.env.random.bytes(16).toString('hex')
    const futureFolder = futureFolderName(folderName(log.topic, log.partition), unique)
    if (to.offline !== undefined) throw storageError()
    // With this folder in place, a restart resumes the move.
    context.env.disk.makeDirectory(`${to.path}/${futureFolder}`)
    this.#start(last, from, to, futureFolder)
  }

  /** Restarts the moves that the last shutdown interrupted. `logs`: all logs with an owner. */
  async resume(copies: readonly BegunCopy[], logs: Iterable<Log>): Promise<void> {
    const sources = byShortenedFolder(logs)
    for (const { directory, futureFolder } of copies) {
      const log = sources.get(folderOfFuture(futureFolder) ?? '')
      const from = log && this.#options.directoryOf(log)
      if (log === undefined || this.#moves.has(log) || from === directory) {
        await directory.discardFolder(futureFolder)
      } else if (from !== undefined) this.#start(log, from, directory, futureFolder)
    }
  }

  #start(source: Log, from: LogDirectory, to: LogDirectory, futureFolder: string): void {
    const { context, config, onOpened } = this.#options
    const { logger } = context.env
    const move = new LogMove({
      context,
      source,
      from,
      to,
      futureFolder,
      bytesPerSecond: () => config.get('replica.alter.log.dirs.io.max.bytes.per.second'),
      deleteDelayMs: () => config.get('log.segment.delete.delay.ms'),
      onOpened,
    })
    const { topic, partition } = source
    const fields = { topic, partition, from: from.path, to: to.path }
    const run = async () => {
      try {
        await move.run()
        if (move.moved !== undefined) logger.info(fields, 'log moved to another directory')
      } catch (error) {
        const reason = 'the log could not be moved, and remains in its directory'
        logger.error({ ...fields, err: error }, reason)
      }
      if (this.of(source) === move) this.#moves.delete(source)
    }
    this.#moves.set(source, { move, ended: this.#turns.run(run) })
  }

  /**
   * Abandons the move of a log, if there is one, and resolves with the log that then holds the
   * partition.
   */
  async giveUp(log: Log): Promise<Log> {
    let last = log
    while (this.#moves.has(last)) last = await this.#end(last, 'give up')
    return last
  }

  /** Ends all moves. The next start repeats them. */
  async close(): Promise<void> {
    await Promise.all([...this.#moves.keys()].map((log) => this.#end(log, 'later')))
  }

  async #end(log: Log, how: 'give up' | 'later'): Promise<Log> {
    const under = this.#moves.get(log)
    if (under === undefined) return log
    const { move, ended } = under
    move.end(how)
    if (move.hasBegun) await ended
    // A move that has not begun is not awaited, since its turn may be hours away.
    else this.#moves.delete(log)
    return move.moved ?? log
  }

  /**
   * True if a move has paused a log for less than `longestMs`, so that clients can be made to wait
   * instead of getting an error.
   */
  isPausing(longestMs: number): boolean {
    const nowMs = this.#options.context.env.clock.monotonicMs()
    for (const { move } of this.#moves.values()) {
      if (move.pausedSinceMs !== undefined) return nowMs - move.pausedSinceMs < longestMs
    }
    return false
  }
}

/** Maps shortened folder names to logs. A name that several logs share maps to undefined. */
function byShortenedFolder(all: Iterable<Log>): ReadonlyMap<string, Log | undefined> {
  const logs = new Map<string, Log | undefined>()
  for (const log of all) {
    const name = shortenFolderName(folderName(log.topic, log.partition))
    logs.set(name, logs.has(name) ? undefined : log)
  }
  return logs
}
