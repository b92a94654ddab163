import { createReadStream, readFileSync, statSync } from 'node:fs'
import type { ToolWorld } from '../../../../src/cli/tools/context.ts'
import { runTool } from '../../../../src/cli/tools/run-tool.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { nodeHttp } from '../../../../src/env/node/http/http.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import type { Input, Terminal } from '../../../../src/env/terminal.ts'

export interface ToolEnded {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

export interface ToolInput {
  /** A list stands for the chunks in which the input arrives. */
  readonly input?: string | Iterable<Buffer> | AsyncIterable<Buffer>
  readonly variables?: Readonly<Record<string, string>>
  /** Whether standard input and output are a terminal. Default: no. */
  readonly isTerminal?: boolean
  /** Width of the terminal. Default: unknown. */
  readonly width?: number
  /** Called after each message on standard error. */
  readonly whenTold?: (stderr: string) => void
  /** Called with all output so far. Returns true to stop the tool, like Ctrl-C. */
  readonly stopWhen?: (stdout: string) => boolean
  /** Parts that replace those of the real machine. */
  readonly world?: Partial<ToolWorld>
}

/** A terminal that records its output. */
class RecordingTerminal implements Terminal {
  readonly args: readonly string[]
  readonly variables: Readonly<Record<string, string>>
  readonly isInteractive: boolean
  readonly width: number | undefined
  readonly isTyped: boolean
  readonly isWatched: boolean
  stdout = ''
  stderr = ''
  readonly #given: ToolInput
  #stop: () => void = () => undefined

  constructor(args: readonly string[], given: ToolInput) {
    this.args = args
    this.variables = given.variables ?? {}
    this.width = given.width
    this.isInteractive = given.isTerminal ?? false
    this.isTyped = this.isInteractive
    this.isWatched = this.isInteractive
    this.#given = given
  }

  write(content: string | Buffer): void {
    this.stdout += content.toString()
    if (this.#given.stopWhen?.(this.stdout) === true) this.#stop()
  }

  complain(text: string): void {
    this.stderr += text
    this.#given.whenTold?.(this.stderr)
  }

  async *input(): AsyncIterable<Buffer> {
    const { input = '' } = this.#given
    yield* typeof input === 'string' ? [Buffer.from(input)] : input
  }

  open(path: string | undefined): Input {
    if (path === undefined) return { chunks: this.input(), sizeBytes: undefined }
    const { size } = statSync(path)
    return { chunks: createReadStream(path), sizeBytes: size }
  }

  readFile(path: string): Buffer {
    return readFileSync(path)
  }

  onStop(run: () => void): void {
    this.#stop = run
  }

  outliveReaders(): void {}
}

/** Runs a command in this process like `ottla ARGS…`. */
export async function tool(args: readonly string[], given: ToolInput = {}): Promise<ToolEnded> {
  const terminal = new RecordingTerminal(args, given)
  const code = await runTool(args, {
    terminal,
    version: '1.2.3',
    clock: new NodeClock(),
    http: nodeHttp,
    network: new NodeNetwork({ logger: quietLogger }),
    random: new NodeRandom(),
    ...given.world,
  })
  return { code, stdout: terminal.stdout, stderr: terminal.stderr }
}
