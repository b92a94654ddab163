import fs from 'node:fs'

/** Larger writes go through the page cache, so that a writer keeps little memory. */
const MAX_BYTES = 2 * 1024 * 1024

/**
 * Stores whole pages of a file with one system call, past the page cache (O_DIRECT and O_DSYNC).
 * That saves about as much time as a round trip to Node's thread pool takes.
 */
export class DirectWriter {
  readonly #descriptor: number
  /** The kernel wants aligned memory, and V8 gives a resizable buffer pages of its own. */
  readonly #memory = new Uint8Array(new ArrayBuffer(MAX_BYTES, { maxByteLength: MAX_BYTES }))
  #isRefused = false

  private constructor(descriptor: number) {
    this.#descriptor = descriptor
  }

  /** Opens the file of `descriptor` again. Returns undefined if that is not possible. */
  static of(descriptor: number): DirectWriter | undefined {
    // On macOS, O_DSYNC leaves the bytes in the cache of the device.
    if (process.platform !== 'linux') return undefined
    const { O_WRONLY, O_DIRECT, O_DSYNC } = fs.constants
    let direct: number | undefined
    try {
      const flags = O_WRONLY | O_DIRECT | O_DSYNC
      direct = fs.openSync(`/proc/self/fd/${descriptor}`, flags)
      if (syncsEachWrite(direct)) return new DirectWriter(direct)
    } catch {
      // The file system refuses direct writes, or there is no /proc.
    }
    if (direct !== undefined) fs.closeSync(direct)
    return undefined
  }

  /** Writes pages durably, one call at a time. Resolves to false if a normal write is needed. */
  write(pages: Buffer, position: number): Promise<boolean> {
    if (this.#isRefused || pages.length > MAX_BYTES) return Promise.resolve(false)
    this.#memory.set(pages)
    return new Promise((resolve, reject) => {
      fs.write(this.#descriptor, this.#memory, 0, pages.length, position, (error, count) => {
        // EINVAL means that the file system has larger blocks, or does not support direct writes.
        this.#isRefused = error?.code === 'EINVAL'
        if (error === null || this.#isRefused) resolve(error === null && count === pages.length)
        else reject(error)
      })
    })
  }

  close(): void {
    fs.closeSync(this.#descriptor)
  }
}

/**
 * Asks the kernel whether a descriptor has O_DSYNC. A runtime that imitates node:fs may drop a flag
 * that it does not know, and no write would then be durable.
 */
function syncsEachWrite(descriptor: number): boolean {
  const info = fs.readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1')
  const flags = Number.parseInt(/^flags:\s(\d+)/m.exec(info)?.[1] ?? '0', 8)
  return (flags & fs.constants.O_DSYNC) !== 0
}
