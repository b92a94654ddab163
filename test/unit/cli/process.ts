import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { INSTANCE_LIST } from '../../instance-list.ts'

export const built = fileURLToPath(new URL('../../../dist/main.js', import.meta.url))

export interface Ended {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** Writes nothing for '': even an empty write fails with EPIPE if the child has ended already. */
export function endInput({ stdin }: ChildProcess, input: string): void {
  if (input === '') stdin?.destroy()
  else stdin?.end(input)
}

/** Runs the built command in a separate process, without environment variables for a broker. */
export class OttlaProcess {
  readonly process: ChildProcess
  readonly #ended: Promise<Ended>
  #stdout = ''
  #stderr = ''

  constructor(
    argv: readonly string[],
    cwd: string,
    variables: Record<string, string> = {},
    main = built,
    wrapper: readonly string[] = [],
  ) {
    const env = { PATH: process.env['PATH'] ?? '', ...INSTANCE_LIST, ...variables }
    const [command = '', ...words] = [...wrapper, process.execPath, main, ...argv]
    const child = spawn(command, words, { cwd, env })
    child.stdout.on('data', (chunk: Buffer) => {
      this.#stdout += chunk
    })
    child.stderr.on('data', (chunk: Buffer) => {
      this.#stderr += chunk
    })
    this.process = child
    this.#ended = once(child, 'close').then(([code]) => ({
      code,
      stdout: this.#stdout,
      stderr: this.#stderr,
    }))
  }

  get stdout(): string {
    return this.#stdout
  }

  end(): Promise<Ended> {
    return this.#ended
  }

  /**
   * Resolves with the match once standard output contains it. Rejects if the process ends first.
   */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    for (;;) {
      const match = pattern.exec(this.#stdout)
      if (match !== null) return match
      const isOver = await Promise.race([
        once(this.process.stdout ?? this.process, 'data').then(() => false),
        this.#ended.then(() => true),
      ])
      if (isOver && !pattern.test(this.#stdout)) {
        throw new Error(`ended without ${pattern}: ${this.#stdout}${this.#stderr}`)
      }
    }
  }

  /** Returns the fields of the log line that reports that clients can connect. */
  async ready(): Promise<{ addresses: string[]; dataDirs: string[] }> {
    const [line] = await this.prints(/^\{.*"msg":"ready"\}$/m)
    return JSON.parse(line)
  }
}
