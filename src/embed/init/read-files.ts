import { createHash } from 'node:crypto'
import { chunksOfFile } from '../../env/node/disk/regular-file.ts'

/** Remembers what was read of an init file and the files that it names, to notice an edit. */
export class ReadFiles {
  /** One entry for each reading. It has no hash until the file's end is reached. */
  readonly #readings: { readonly path: string; hash?: string }[] = []

  add(path: string, bytes: Buffer): void {
    this.#readings.push({ path, hash: createHash('sha256').update(bytes).digest('hex') })
  }

  /** Reads a file as `chunksOfFile` does. */
  async *chunksOf(path: string): AsyncGenerator<Buffer> {
    const reading: { path: string; hash?: string } = { path }
    this.#readings.push(reading)
    reading.hash = yield* hashing(path)
  }

  /** Compares the bytes, since a file's time may be too coarse. That is far quicker than a check. */
  async areUnchanged(): Promise<boolean> {
    const hashes = new Map<string, string>()
    for (const { path, hash } of this.#readings) {
      const now = hashes.get(path) ?? (await hashOf(path).catch(() => ''))
      if (now !== hash) return false
      hashes.set(path, now)
    }
    return true
  }
}

async function* hashing(path: string): AsyncGenerator<Buffer, string> {
  const hash = createHash('sha256')
  for await (const chunk of chunksOfFile(path)) {
    hash.update(chunk)
    yield chunk
  }
  return hash.digest('hex')
}

async function hashOf(path: string): Promise<string> {
  const chunks = hashing(path)
  for (;;) {
    const { done, value } = await chunks.next()
    if (done) return value
  }
}
