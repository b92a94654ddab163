import { dirname } from 'node:path'
import { type Disk, DiskError } from '../../../env/env.ts'
import { isRetriable } from '../disk-errors.ts'
import { copyParts, type FilePart } from '../inspection/copy-parts.ts'
import type { LogEnv } from '../log-context.ts'

/** A folder keeps the files of this many starts, for each kind. */
const MAX_STARTS = 3

/** `cut` is for bytes that look like a torn write, and `damaged` for a whole write-ahead log. */
type Kind = 'cut' | 'damaged'

const NAMES = {
  cut: /^(?:ottla-[01]\.wal|\d{20}\.log)\.cut-(\d+)$/,
  damaged: /^ottla-[01]\.wal\.damaged-(\d+)$/,
}

export function keptFilesIn(disk: Disk, folder: string, kind: Kind) {
  return disk.list(folder).flatMap(({ name }) => {
    const number = NAMES[kind].exec(name)?.[1]
    return number === undefined ? [] : { name, number: Number(number) }
  })
}

/** Keeps for the operator what one start takes out of the files of a folder. No start reads it. */
export class KeptFiles {
  readonly #env: LogEnv
  readonly #kind: Kind
  #number: number | undefined

  constructor(env: LogEnv, kind: Kind) {
    this.#env = env
    this.#kind = kind
  }

  /** Renames a closed file, which needs no space. The caller syncs the folder. */
  async move(path: string): Promise<void> {
    const target = await this.#nameFor(path)
    this.#env.disk.rename(path, target)
    this.#report(target)
  }

  /** Copies parts of a file durably. A full disk must not prevent the start, so that is logged. */
  async copy(path: string, parts: readonly Omit<FilePart, 'path'>[]): Promise<void> {
    const { disk, logger } = this.#env
    const target = await this.#nameFor(path)
    try {
      await copyParts(
        disk,
        parts.map((part) => ({ path, ...part })),
        target,
      )
      await disk.syncDirectory(dirname(path))
      this.#report(target)
    } catch (error) {
      if (!(error instanceof DiskError && isRetriable(error))) throw error
      await disk.remove(target)
      logger.warn({ path, reason: error.message }, 'a torn write is cut off without a copy')
    }
  }

  #report(path: string): void {
    const level = this.#kind === 'cut' ? 'info' : 'warn'
    this.#env.logger[level]({ path }, 'bytes that the start cannot use were set aside')
  }

  /** Returns the new path, after removing the files that exceed the limit. */
  async #nameFor(path: string): Promise<string> {
    const { disk } = this.#env
    const kept = keptFilesIn(disk, dirname(path), this.#kind)
    this.#number ??= kept.reduce((last, { number }) => Math.max(last, number), 0) + 1
    for (const { name, number } of kept) {
      if (number <= this.#number - MAX_STARTS) await disk.remove(`${dirname(path)}/${name}`)
    }
    return `${path}.${this.#kind}-${this.#number}`
  }
}
