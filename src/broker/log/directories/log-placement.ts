import { keepNewest } from '../../../base/keep-newest.ts'
import { storageError } from '../disk-errors.ts'
import type { LogManagerOptions } from '../log-manager-options.ts'
import { folderName } from '../segments/file-names.ts'
import type { LogDirectory } from './log-directory.ts'

/**
 * Limit on preferred directories for partitions that do not exist yet; the oldest entry is dropped.
 */
const MAX_PREFERRED_DIRECTORIES = 10_000

export class LogPlacement {
  readonly #options: LogManagerOptions
  readonly #directories: readonly LogDirectory[]
  /** Preferred directories for logs that do not exist yet, by folder name. */
  readonly #wishes = new Map<string, LogDirectory>()

  constructor(options: LogManagerOptions, directories: readonly LogDirectory[]) {
    this.#options = options
    this.#directories = directories
  }

  /** Chooses the directory of a new log. Throws KAFKA_STORAGE_ERROR if none is online. */
  directoryFor(folder: string): LogDirectory {
    return this.#wished(folder) ?? this.#emptiest()
  }

  #wished(folder: string): LogDirectory | undefined {
    const directory = this.#wishes.get(folder)
    this.#wishes.delete(folder)
    return directory?.offline === undefined ? directory : undefined
  }

  prefer(topic: string, partition: number, directory: LogDirectory): void {
    this.#wishes.set(folderName(topic, partition), directory)
    keepNewest(this.#wishes, MAX_PREFERRED_DIRECTORIES)
  }

  /** Reports whether the directory gets no new logs (KIP-1066). */
  isCordoned({ path }: LogDirectory): boolean {
    const { config, directories } = this.#options
    const cordoned = config.get('cordoned.log.dirs')
    if (cordoned.length === 0) return false
    // Both spellings count: `path` is absolute, which the configured one need not be.
    const configured = config.get('log.dirs')[directories.indexOf(path)]
    return cordoned.some((each) => each === '*' || each === path || each === configured)
  }

  /**
   * Returns the online directory with the fewest partitions, as Kafka does, preferring those that
   * are not cordoned, and then those that have free space and do not hang.
   */
  #emptiest(): LogDirectory {
    const online = this.#directories.filter(({ offline }) => offline === undefined)
    const open = preferably(online, (directory) => !this.isCordoned(directory))
    const [first, ...others] = preferably(open, (each) => !each.refusesProducers && !each.isHung)
    if (first === undefined) throw storageError()
    return others.reduce((best, each) => (countOf(each) < countOf(best) ? each : best), first)
  }
}

/** Returns the directories that suit, or all if none does. */
function preferably(
  directories: readonly LogDirectory[],
  suits: (directory: LogDirectory) => boolean,
): readonly LogDirectory[] {
  const suitable = directories.filter(suits)
  return suitable.length > 0 ? suitable : directories
}

function countOf({ logs, expectedLogs }: LogDirectory): number {
  return logs.size + expectedLogs
}
