import assert from 'node:assert/strict'
import { startJava } from '../cluster/java-program.ts'
import { within } from '../servers/until.ts'

const ANSWER_MS = 90_000

/** Runs Survivors.java. */
export class Survivors {
  readonly #waiting: ((line: string) => void)[] = []
  readonly #child

  constructor(bootstrap: string, topic: string, user: string, password: string) {
    const parameters = [bootstrap, topic, user, password]
    this.#child = startJava('Survivors.java', parameters, (line) => this.#waiting.shift()?.(line))
  }

  /** Resolves to the words of the answer. */
  async ask(command: string): Promise<string[]> {
    const answer = new Promise<string>((resolve) => this.#waiting.push(resolve))
    this.#child.stdin.write(`${command}\n`)
    const line = await within(command, answer, ANSWER_MS)
    assert.match(line, /^ok /, `${command}: ${line}`)
    return line.trim().split(' ').slice(1)
  }

  end(): void {
    this.#child.kill('SIGKILL')
  }
}
