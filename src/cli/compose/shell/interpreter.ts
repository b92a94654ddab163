// Runs rewritten scripts on just-bash, within limits. It knows nothing of programs.
import type { ScriptNode, SimpleCommandNode, StatementNode, WordNode } from 'just-bash'
import {
  Bash,
  type CustomCommand,
  type ExecResult,
  type ResolvedCommandContext,
} from 'just-bash/browser'
import { MIB } from '../../../config/keys/row.ts'
import type { ScriptFiles } from './files.ts'
import { TEXT_TOOLS } from './programs.ts'
import type { ScriptWorld } from './script.ts'
import { STATUS, simple, statement } from './syntax.ts'

const MAX_STEPS = 50_000
const MAX_HOOKS = 100_000
const MAX_DEPTH = 10
/** The parser is tried on this many beginnings of a script that has a syntax error. */
const MAX_PARSES = 30
const HOOK = '__hook'
const LIMITS = {
  maxCommandCount: 10 * MAX_STEPS,
  maxLoopIterations: MAX_STEPS,
  maxCallDepth: 50,
  maxStringLength: MIB,
  maxHeredocSize: MIB,
  maxArrayElements: 10_000,
  maxBraceExpansionResults: 10_000,
  maxOutputSize: 16 * MIB,
  maxLiveBytes: 64 * MIB,
}
/** just-bash ends a script with this status at a limit. */
const AT_LIMIT = 126

export type Context = ResolvedCommandContext
export type Result = ExecResult

/** What a new process starts with. */
export interface Process {
  readonly variables: Readonly<Record<string, string>>
  readonly cwd: string
  /** The bytes of its input. */
  readonly input: string
}

type Handler = (words: readonly string[], context: Context) => Result | Promise<Result>

export function result(exitCode: number, stdout = ''): Result {
  return { stdout, stderr: '', exitCode }
}

export class Interpreter {
  /** The limit that has ended the scripts, if one has. */
  limit: string | undefined
  readonly #files: ScriptFiles
  readonly #world: ScriptWorld
  /** Rewrites the commands that just-bash makes up itself, as for `find -exec`. */
  readonly #rewrite: (script: ScriptNode) => StatementNode[]
  readonly #handlers: Handler[] = []
  readonly #stop = new AbortController()
  readonly #parser = new Bash({ commands: [], defenseInDepth: false, executionLimits: LIMITS })
  #parsed: ScriptNode | undefined
  /** The statements that the next `exec` runs in place of its text. */
  #next: StatementNode[] | undefined
  #steps = 0
  #depth = 0

  constructor(
    files: ScriptFiles,
    world: ScriptWorld,
    rewrite: (script: ScriptNode) => StatementNode[],
  ) {
    this.#files = files
    this.#world = world
    this.#rewrite = rewrite
    this.#parser.registerTransformPlugin({
      name: 'parse',
      transform: ({ ast }) => {
        this.#parsed = ast
        return { ast: { type: 'Script', statements: [] } }
      },
    })
  }

  /** Returns a command that calls `handler` with `$?` and these words. */
  command(handler: Handler, ...words: readonly (string | WordNode)[]): SimpleCommandNode {
    if (this.#handlers.length === MAX_HOOKS) throw new RangeError(this.#end('length'))
    return simple(HOOK, String(this.#handlers.push(handler) - 1), STATUS, ...words)
  }

  /** Parses a script. Like bash, it keeps the commands before the line of a syntax error. */
  async parse(text: string): Promise<{ script: ScriptNode; badLine: number | undefined }> {
    const lines = text.split('\n')
    let badLine: number | undefined
    for (let count = lines.length, tries = 0; count > 0 && tries < MAX_PARSES; tries++) {
      this.#parsed = undefined
      const source = `${lines.slice(0, count).join('\n')}\n:`
      const { stderr } = await this.#parser.exec(source, { rawScript: true })
      const script = this.#takeParsed()
      if (script !== undefined) return { script, badLine }
      const line = Math.min(count, Number(/(\d{1,9}):\d/.exec(stderr)?.[1] ?? count))
      badLine ??= line
      count = line - 1
    }
    return { script: { type: 'Script', statements: [] }, badLine }
  }

  /** Runs statements in a shell of their own, which shares only the files with others. */
  async spawn(
    statements: StatementNode[],
    { variables, cwd, input }: Process,
    commands: readonly CustomCommand[] = [],
  ): Promise<Result> {
    if (this.#depth === MAX_DEPTH) this.#end('depth')
    if (!this.mayStep()) return result(1)
    const { clock, deadline } = this.#world
    const maxExecutionTimeMs = Math.max(1, Math.ceil(deadline - clock.monotonicMs()))
    const bash = new Bash({
      fs: this.#files.view(),
      env: variables,
      cwd,
      commands: [...TEXT_TOOLS],
      // It would replace globals of the whole process, against code that no script here can run.
      defenseInDepth: false,
      executionLimits: { maxExecutionTimeMs, ...LIMITS },
      customCommands: [
        { name: HOOK, execute: (words, context) => this.#handle(words, context) },
        ...commands,
      ],
    })
    bash.registerTransformPlugin({
      name: 'hooks',
      transform: ({ ast }) => {
        const next = this.#next ?? this.#rewrite(ast)
        this.#next = undefined
        return { ast: { type: 'Script', statements: next } }
      },
    })
    this.#depth++
    this.#next = statements
    try {
      const how = { stdin: input, stdinKind: 'bytes', signal: this.#stop.signal } as const
      const { stdout, stderr, exitCode } = await bash.exec(':', how)
      if (clock.monotonicMs() >= deadline) this.#end('time')
      else if (exitCode === AT_LIMIT && /limit|exceeded|too many/.test(stderr)) this.#end('size')
      return { stdout, stderr, exitCode }
    } finally {
      this.#depth--
    }
  }

  /** Counts a step, and returns whether all limits still hold. */
  mayStep(): boolean {
    if (++this.#steps > MAX_STEPS) this.#end('steps')
    if (this.#world.clock.monotonicMs() >= this.#world.deadline) this.#end('time')
    return this.limit === undefined
  }

  /** Runs one of the text tools. */
  textTool(words: readonly string[], child: Process): Promise<Result> {
    return this.spawn([statement(simple(...words))], child)
  }

  #takeParsed(): ScriptNode | undefined {
    const script = this.#parsed
    // `parse` has added the last one, since just-bash does not parse a blank text.
    const last = script?.statements.at(-1)
    if (last?.sourceText?.trim() === ':') script?.statements.pop()
    return script
  }

  async #handle([index, ...words]: readonly string[], context: Context): Promise<Result> {
    const handler = this.mayStep() ? this.#handlers[Number(index)] : undefined
    return handler === undefined ? result(1) : handler(words, context)
  }

  #end(limit: string): string {
    this.limit ??= limit
    this.#stop.abort()
    return limit
  }
}
