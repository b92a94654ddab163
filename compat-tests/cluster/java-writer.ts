import { isLine, print } from '../runner/check.ts'
import { startJava } from './java-program.ts'
import { PARTITIONS, type Writer } from './writer.ts'

/** Runs Transactions.java, and passes on the results of its checks. */
export class JavaWriter implements Writer {
  readonly topic = 'written-by-java'
  readonly committed: string[] = []
  readonly aborted = new Set<string>()
  readonly finalRead = PARTITIONS.map((): string[] => [])
  readonly ended: Promise<void>
  readonly #child

  constructor(bootstrap: string, requestTimeoutMs = 15_000) {
    const parameters = [bootstrap, this.topic, String(requestTimeoutMs)]
    this.#child = startJava('Transactions.java', parameters, (line) => this.#on(line))
    this.ended = new Promise((resolve) => this.#child.once('close', () => resolve()))
  }

  #on(line: string): void {
    const [kind, value = '', partition] = line.split(' ')
    if (kind === 'committed') this.committed.push(value)
    else if (kind === 'aborted') this.aborted.add(value)
    else if (kind === 'read') this.finalRead[Number(partition)]!.push(value)
    else {
      const result: unknown = JSON.parse(line)
      if (isLine(result)) print(result)
    }
  }

  /** Has it wait after `count` further commits, until the next call. Returns the total then. */
  pauseAfter(count: number): number {
    const total = this.committed.length + count
    this.#child.stdin.write(`${total}\n`)
    return total
  }

  end(): void {
    this.#child.stdin.end('end\n')
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }
}
