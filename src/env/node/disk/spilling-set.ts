import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { appendFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type PrivateFolder, privateFolder } from './private-folder.ts'

const MAX_BYTES = 8 << 20
/** Estimated memory of an entry without its text. */
const ENTRY_BYTES = 100

/**
 * A set of texts without newlines, in bounded memory. What does not fit goes to 256 temporary
 * files by its hash, and each file is later read into a set of its own, as in a Grace hash join.
 */
export class SpillingSet {
  readonly #maxBytes: number
  readonly #depth: number
  /** For each text that has changed since the last spill, whether it is in the set. */
  readonly #changes = new Map<string, boolean>()
  readonly #files = new Set<string>()
  #bytes = 0
  #folder: PrivateFolder | undefined

  constructor(maxBytes = MAX_BYTES, depth = 0) {
    this.#maxBytes = maxBytes
    this.#depth = depth
  }

  /** Adds or removes a text. Calls must not overlap. */
  async set(text: string, isMember: boolean): Promise<void> {
    if (!this.#changes.has(text)) this.#bytes += ENTRY_BYTES + text.length
    this.#changes.set(text, isMember)
    if (this.#bytes > this.#maxBytes && this.#changes.size > 1) await this.#spill()
  }

  /** Yields the members, some at a time and in any order. */
  async *members(): AsyncGenerator<string[], void> {
    if (this.#files.size === 0) {
      yield [...this.#changes].flatMap(([text, isMember]) => (isMember ? text : []))
      return
    }
    await this.#spill()
    for (const file of this.#files) {
      const part = new SpillingSet(this.#maxBytes, this.#depth + 1)
      try {
        await part.#load(file)
        yield* part.members()
      } finally {
        part.close()
      }
    }
  }

  close(): void {
    this.#folder?.remove()
  }

  async #spill(): Promise<void> {
    this.#folder ??= privateFolder('ottla-set-')
    const hashOf = (text: string) => createHash('sha256').update(text).digest()[this.#depth]
    for (const [hash, texts] of Map.groupBy([...this.#changes.keys()], hashOf)) {
      const file = join(this.#folder.path, `${hash}`)
      const lines = texts.map((text) => `${this.#changes.get(text) ? '+' : '-'}${text}\n`)
      await appendFile(file, lines.join(''))
      this.#files.add(file)
    }
    this.#changes.clear()
    this.#bytes = 0
  }

  /** Decodes each line by itself, since a slice of a longer text would keep all of it in memory. */
  async #load(file: string): Promise<void> {
    let rest = Buffer.alloc(0)
    for await (const chunk of createReadStream(file)) {
      rest = Buffer.concat([rest, chunk])
      for (let end = rest.indexOf('\n'); end >= 0; end = rest.indexOf('\n')) {
        const line = rest.toString('utf8', 0, end)
        await this.set(line.slice(1), line[0] === '+')
        rest = rest.subarray(end + 1)
      }
    }
  }
}
