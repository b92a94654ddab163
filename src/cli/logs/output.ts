/** Writes text. Resolves when more can be written, since a log may be larger than the memory. */
export type Write = (text: string) => Promise<void>

const CHUNK = 64 * 1024

/** Collects lines and writes them in larger chunks. */
export class Output {
  readonly #write: Write
  readonly #writeError: Write
  #text = ''

  constructor(write: Write, writeError: Write = write) {
    this.#write = write
    this.#writeError = writeError
  }

  async line(text: string): Promise<void> {
    this.#text += `${text}\n`
    if (this.#text.length >= CHUNK) await this.flush()
  }

  /** Prints a line to standard error, after all earlier lines. */
  async errorLine(text: string): Promise<void> {
    await this.flush()
    await this.#writeError(`${text}\n`)
  }

  async flush(): Promise<void> {
    const text = this.#text
    this.#text = ''
    if (text !== '') await this.#write(text)
  }
}
