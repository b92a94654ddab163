import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { flinkClassPath } from './toolchain.ts'

type Answer = { readonly id: number } & (
  | { readonly rows: readonly string[] }
  | { readonly error: string }
)

/** For short jobs on a busy machine. A benchmark passes its own options. */
const CHEAP = [
  '-Xmx1g',
  '-XX:+UseSerialGC',
  '-XX:TieredStopAtLevel=1',
  '-XX:ReservedCodeCacheSize=512m',
]
const SLOTS = 32

/**
 * Leaves a bounded job only its last checkpoint, which comes at once. After an earlier one, a source
 * may be closing and decline the last, and the job then waits for a whole interval. Without the pause,
 * Flink 2.3 takes a checkpoint as soon as all tasks run.
 */
export const ONLY_LAST_CHECKPOINT = `SET 'execution.checkpointing.interval' = '10 min';
  SET 'execution.checkpointing.min-pause' = '10 min';`

export interface RunningScript {
  /** Rejects with Flink's error and its causes, also after `cancel`. */
  readonly ended: Promise<readonly string[]>
  cancel(): void
}

/** A Flink cluster in one JVM, which runs any number of scripts. */
export class FlinkProcess {
  readonly ready: Promise<unknown>
  readonly #child: ChildProcessByStdio<Writable, Readable, null>
  readonly #waiting = new Map<number, (answer: Answer) => void>()
  readonly #folder = mkdtempSync(join(tmpdir(), 'ottla-flink-'))
  #lastId = 0

  constructor(javaOptions: readonly string[] = CHEAP) {
    const options = [
      ...javaOptions,
      `-Djava.io.tmpdir=${this.#folder}`,
      '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
      // Not UTC, so that a script which does not set its zone gives other rows.
      '-Duser.timezone=Asia/Kathmandu',
      '--add-opens=java.base/java.util=ALL-UNNAMED',
      '--add-opens=java.base/java.lang=ALL-UNNAMED',
    ]
    this.#child = spawn('java', [...options, '-cp', flinkClassPath(), 'Scripts', String(SLOTS)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    process.on('exit', () => this.stop())
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      // The JVM prints its own warnings here too.
      if (!line.startsWith('{')) {
        process.stderr.write(`${line}\n`)
        return
      }
      const answer: Answer = JSON.parse(line)
      this.#waiting.get(answer.id)?.(answer)
      this.#waiting.delete(answer.id)
    })
    this.#child.on('exit', (code, signal) => {
      const error = `Flink ended with ${code ?? signal}`
      for (const [id, answer] of this.#waiting) answer({ id, error })
    })
    this.ready = this.#answerTo(0)
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  /** Resolves when the jobs of the script have ended, with the rows of its queries as text. */
  run(script: string): Promise<readonly string[]> {
    return this.start(script).ended
  }

  start(script: string): RunningScript {
    const id = ++this.#lastId
    const send = (request: object) => this.#child.stdin.write(`${JSON.stringify(request)}\n`)
    send({ id, script })
    return { ended: this.#answerTo(id), cancel: () => send({ id, cancel: true }) }
  }

  stop(): void {
    this.#waiting.clear()
    this.#child.kill('SIGKILL')
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 3 })
  }

  #answerTo(id: number): Promise<readonly string[]> {
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, (answer) =>
        'error' in answer ? reject(new Error(answer.error)) : resolve(answer.rows),
      )
    })
  }
}
