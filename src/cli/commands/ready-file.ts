import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { errorText } from '../../base/error-text.ts'
import { UsageError } from '../usage-error.ts'

/** Tells scripts that clients can connect, and where. Does nothing without a path. */
export class ReadyFile {
  readonly #path: string | undefined

  constructor(path: string | undefined) {
    this.#path = path
  }

  /** Writes the file atomically, since a waiting script may read it as soon as it exists. */
  write(addresses: readonly string[]): void {
    this.#act((path) => {
      const temporary = `${path}.${process.pid}.tmp`
      writeFileSync(temporary, `${addresses.join('\n')}\n`)
      renameSync(temporary, path)
    })
  }

  remove(): void {
    this.#act((path) => rmSync(path, { force: true }))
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
