import { lstatSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { errorText } from '../../base/error-text.ts'
import { UsageError } from '../usage-error.ts'

const MAX_BYTES = 64 * 1024

/**
 * The file of --ready-file, which tells scripts that clients can connect, and where. The methods do
 * nothing without a path. A file with other content than addresses is never replaced or removed.
 */
export class ReadyFile {
  readonly #path: string | undefined

  constructor(path: string | undefined) {
    this.#path = path
  }

  /** Removes the file of an earlier start. Throws `UsageError` if it has other content. */
  clear(): void {
    this.#act(requireReplaceable)
    this.remove()
  }

  /** Writes the file atomically, since a waiting script may read it as soon as it exists. */
  write(addresses: readonly string[]): void {
    this.#act((path) => {
      const temporary = `${path}.${process.pid}.tmp`
      for (const each of [path, temporary]) requireReplaceable(each)
      writeFileSync(temporary, `${addresses.join('\n')}\n`)
      renameSync(temporary, path)
    })
  }

  remove(): void {
    this.#act((path) => {
      if (isReplaceable(path)) rmSync(path, { force: true })
    })
  }

  #act(run: (path: string) => void): void {
    if (this.#path === undefined) return
    try {
      run(this.#path)
    } catch (error) {
      throw new UsageError(`cannot write ${this.#path}: ${errorText(error)}`)
    }
  }
}

/** Reports whether the file is missing, has only addresses, or is empty, as after `mktemp`. */
function isReplaceable(path: string): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false })
  if (stats === undefined) return true
  if (!stats.isFile() || stats.size > MAX_BYTES) return false
  const parts = readFileSync(path, 'utf8').split(/[\n,]/)
  return parts.every((part) => /^((\[[^\]\s]+\]|[\w.-]+):\d{1,5})?$/.test(part))
}

function requireReplaceable(path: string): void {
  if (!isReplaceable(path)) throw new Error(`${path} is no ready file; choose another --ready-file`)
}
