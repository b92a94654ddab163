import { deepStrictEqual } from 'node:assert'
import { timeoutMs, until } from '../servers/until.ts'
import { startJava } from './java-program.ts'
import { END, PARTITIONS, type Writer } from './writer.ts'

interface Progress {
  readonly values: string[]
  position: number
  lastRecordMs: number | undefined
  longestStallMs: number
}

/** One read_committed consumer of the Java client, which follows the writers through all faults. */
export class LiveReader {
  readonly #writers: readonly Writer[]
  /** By topic and partition, as in `topic-0`. */
  readonly #progress = new Map<string, Progress>()
  readonly #stepsBack: string[] = []
  readonly #child

  constructor(bootstrap: string, writers: readonly Writer[]) {
    this.#writers = writers
    const parameters = [bootstrap, String(PARTITIONS.length), ...writers.map(({ topic }) => topic)]
    this.#child = startJava('LiveReader.java', parameters, (line) => this.#on(line))
  }

  /** Waits until every partition has returned the latest transaction that the writers committed. */
  async catchUp(writers: readonly Writer[], why: string): Promise<void> {
    const startMs = performance.now()
    await Promise.all(writers.map((one) => this.#reads(one.topic, one.committed.at(-1)!, why)))
    console.error(`the live consumer caught up ${why} in ${secondsOf(performance.now() - startMs)}`)
  }

  /** To be called after the writers' final reads. */
  async verify(): Promise<void> {
    await Promise.all(this.#writers.map(({ topic }) => this.#reads(topic, END, 'at the end')))
    deepStrictEqual(this.#stepsBack, [], `positions went back: ${this.#stepsBack}`)
    for (const { topic, aborted, finalRead } of this.#writers) {
      for (const partition of PARTITIONS) {
        const name = `${topic}-${partition}`
        const values = withoutEnd(this.#progressOf(name).values)
        const visible = values.filter((value) => aborted.has(value))
        deepStrictEqual(visible, [], `${name} returned aborted records: ${visible}`)
        const twice = values.filter((value, at) => values.indexOf(value) !== at)
        deepStrictEqual(twice, [], `${name} returned records twice: ${twice}`)
        deepStrictEqual({ [name]: values }, { [name]: withoutEnd(finalRead[partition]!) })
      }
    }
  }

  /** A stall is the time between two records, so it includes the time that the writer waits. */
  printStalls(): void {
    for (const [name, { values, longestStallMs }] of this.#progress) {
      console.error(`${name}: ${values.length} records, longest stall ${secondsOf(longestStallMs)}`)
    }
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }

  async #reads(topic: string, value: string, why: string): Promise<void> {
    for (const partition of PARTITIONS) {
      const name = `${topic}-${partition}`
      const isRead = () => {
        const end = this.#child.exitCode ?? this.#child.signalCode
        if (end !== null) throw new Error(`the live consumer ended with ${end}`)
        return this.#progressOf(name).values.includes(value)
      }
      await until(`the live consumer reads ${value} from ${name} ${why}`, isRead, 2 * timeoutMs)
    }
  }

  #on(line: string): void {
    const [kind, topic, partition, offsetText, value = ''] = line.split(' ')
    const name = `${topic}-${partition}`
    const progress = this.#progressOf(name)
    const offset = Number(offsetText)
    const { position, lastRecordMs } = progress
    if (offset < position) this.#stepsBack.push(`${name} from ${position} to ${offset}`)
    progress.position = kind === 'record' ? offset + 1 : offset
    if (kind === 'position') return
    const nowMs = performance.now()
    progress.values.push(value)
    progress.longestStallMs = Math.max(progress.longestStallMs, nowMs - (lastRecordMs ?? nowMs))
    progress.lastRecordMs = nowMs
  }

  #progressOf(name: string): Progress {
    let progress = this.#progress.get(name)
    if (progress === undefined) {
      progress = { values: [], position: 0, lastRecordMs: undefined, longestStallMs: 0 }
      this.#progress.set(name, progress)
    }
    return progress
  }
}

/** A writer may repeat its last transaction, and the readers stop at any copy. */
function withoutEnd(values: readonly string[]): readonly string[] {
  return values.filter((value) => value !== END)
}

function secondsOf(milliseconds: number): string {
  return `${(milliseconds / 1000).toFixed(1)} s`
}
