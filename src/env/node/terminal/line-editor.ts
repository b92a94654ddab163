import { readFileSync, writeFileSync } from 'node:fs'
import { createInterface, type Interface } from 'node:readline'

const MAX_HISTORY = 1_000

export interface LineEditorOptions {
  /** The file that keeps the history, with one entry in each line and the newest last. */
  readonly historyFile: string | undefined
  /** Called for Ctrl-C, after the line in progress was dropped. */
  readonly onInterrupt: () => void
}

/** Reads lines from the keyboard, with the keys of readline and a history. */
export class LineEditor {
  readonly #readline: Interface
  readonly #historyFile: string | undefined
  /** The entries of the history, newest first. */
  #history: readonly string[]
  /** The list that readline shows, and adds each line to. */
  #shown: string[] = []
  /** Lines that were pasted or typed ahead. */
  readonly #lines: string[] = []
  #waiting: ((line: string | undefined) => void) | undefined
  #isClosed = false

  constructor({ historyFile, onInterrupt }: LineEditorOptions) {
    this.#historyFile = historyFile
    this.#history = this.#storedHistory()
    this.#readline = createInterface({
      input: process.stdin,
      // Prompt on standard error if standard output is a file that collects the results.
      output: process.stdout.isTTY ? process.stdout : process.stderr,
      history: [...this.#history],
      historySize: MAX_HISTORY,
    })
    this.#readline.on('history', (shown) => {
      this.#shown = shown
      this.#showHistory()
    })
    this.#readline.on('line', (line) => {
      if (this.#waiting === undefined) this.#lines.push(line)
      else this.#answer(line)
    })
    this.#readline.on('SIGINT', () => {
      this.#lines.length = 0
      onInterrupt()
      if (this.#waiting === undefined) return
      // Simulate Ctrl-E and a line break, so that the typed line stays on the screen.
      const answer = this.#waiting
      this.#waiting = () => answer('')
      this.#readline.write(null, { ctrl: true, name: 'e' })
      this.#readline.write('^C\n')
    })
    this.#readline.on('close', () => {
      this.#isClosed = true
      this.#answer(undefined)
    })
  }

  /** Resolves to an empty line after Ctrl-C, and to undefined after Ctrl-D. */
  async read(prompt: string): Promise<string | undefined> {
    if (this.#lines.length > 0 || this.#isClosed) return this.#lines.shift()
    this.#readline.setPrompt(prompt)
    this.#readline.prompt(true)
    return new Promise((resolve) => {
      this.#waiting = resolve
    })
  }

  /** Adds a line to the history. `read` does not do that by itself. */
  remember(entry: string): void {
    // Read the history file again, since another process may have added to it.
    const stored = this.#storedHistory()
    const earlier = stored.length > 0 ? stored : this.#history
    this.#history = [entry, ...earlier.filter((each) => each !== entry)].slice(0, MAX_HISTORY)
    this.#showHistory()
    if (this.#historyFile === undefined) return
    try {
      writeFileSync(this.#historyFile, `${this.#history.toReversed().join('\n')}\n`, {
        mode: 0o600,
      })
    } catch {
      // If the file cannot be written, the history lasts only as long as the process.
    }
  }

  close(): void {
    this.#readline.close()
  }

  #answer(line: string | undefined): void {
    const waiting = this.#waiting
    this.#waiting = undefined
    this.#readline.setPrompt('')
    waiting?.(line)
  }

  #showHistory(): void {
    this.#shown.splice(0, Infinity, ...this.#history)
  }

  #storedHistory(): string[] {
    try {
      const text = this.#historyFile === undefined ? '' : readFileSync(this.#historyFile, 'utf8')
      return text.split(/\r?\n/).filter(Boolean).slice(-MAX_HISTORY).reverse()
    } catch {
      // There is no history file yet.
      return []
    }
  }
}
