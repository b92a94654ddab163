import { createReadStream, fstatSync, openSync, readFileSync } from 'node:fs'
import { isatty } from 'node:tty'
import type { Input, Terminal } from '../../terminal.ts'
import { onStopRequest } from '../process/stop-requests.ts'
import { brokenPipeCheck } from './broken-pipe.ts'

const STDIN = 0
const STDOUT = 1
const STDERR = 2
/** How often a waiting command checks whether its output is still read. */
const READER_CHECK_MS = 1_000
/** Exit code that shells expect after Ctrl-C. */
const INTERRUPTED = 130

/**
 * Exits quietly when the reader of the output is gone (`ottla … | head`), and with an error when
 * output is lost, as on a full disk.
 */
export function endWithReader(): void {
  process.stdout.on('error', endAtOutputError)
}

function endAtOutputError({ code, message }: NodeJS.ErrnoException): void {
  if (code === 'EPIPE') process.exit(0)
  process.stderr.write(`ottla: cannot write the output: ${message}\n`)
  process.exit(1)
}

export class NodeTerminal implements Terminal {
  readonly args = process.argv.slice(2)
  readonly variables = process.env
  readonly isInteractive = isatty(STDOUT)
  readonly width = process.stdout.columns
  readonly isTyped = isatty(STDIN)
  readonly isWatched = isatty(STDERR)
  #outlivesReaders = false
  #outputError: NodeJS.ErrnoException | undefined

  constructor() {
    endWithReader()
    let isUnread: (() => boolean) | undefined
    // This timer also keeps the process alive. The clock's timers do not, and they may be all that
    // a retrying command waits for.
    setInterval(() => {
      isUnread ??= brokenPipeCheck(STDOUT)
      if (!this.#outlivesReaders && isUnread()) process.exit(0)
    }, READER_CHECK_MS)
  }

  write(content: string | Buffer): void {
    process.stdout.write(content)
  }

  drained(): Promise<void> {
    return new Promise((resolve) => {
      if (process.stdout.writableNeedDrain) process.stdout.once('drain', resolve)
      else resolve()
    })
  }

  complain(text: string): void {
    process.stderr.write(text)
  }

  input(): AsyncIterable<Buffer> {
    return process.stdin
  }

  open(path: string | undefined): Input {
    const fd = path === undefined ? STDIN : openSync(path, 'r')
    const stats = fstatSync(fd)
    // Node takes a directory as standard input for an empty file.
    if (stats.isDirectory()) throw Object.assign(new Error('is a directory'), { code: 'EISDIR' })
    return {
      chunks: path === undefined ? process.stdin : createReadStream(path, { fd }),
      sizeBytes: stats.isFile() ? stats.size : undefined,
    }
  }

  readFile(path: string): Buffer {
    return readFileSync(path)
  }

  onStop(run: () => void): void {
    let isStopping = false
    onStopRequest(() => {
      if (isStopping) process.exit(INTERRUPTED)
      isStopping = true
      run()
    })
  }

  outliveReaders(): void {
    this.#outlivesReaders = true
    process.stderr.on('error', () => undefined)
    process.stdout.off('error', endAtOutputError).on('error', (error) => {
      this.#outputError = error
    })
  }

  /**
   * Exits after all output has been written. If it could not be written, `endWithReader` sets the
   * exit code.
   */
  exit(code: number): void {
    process.stdout.write('', (error) => {
      if (error && !this.#outlivesReaders) return
      const lost = this.#outputError ?? error
      if (lost && code === 0) endAtOutputError(lost)
      process.exit(code)
    })
  }
}
