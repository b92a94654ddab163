import type { RaftAction } from './raft-actions.ts'

export interface RaftActionRunner {
  /** Carries out an action. The next one waits for the promise, if there is one. */
  run(action: RaftAction): Promise<void> | undefined
  drained(): void
  failed(error: unknown): void
}

/** The actions that `Raft` has decided on, carried out one after another. */
export class RaftActionQueue {
  readonly #runner: RaftActionRunner
  readonly #actions: RaftAction[] = []
  #isBusy = false
  #isAborted = false

  constructor(runner: RaftActionRunner) {
    this.#runner = runner
  }

  get waiting(): readonly RaftAction[] {
    return this.#actions
  }

  /** True while an action is in progress, or the queue is suspended. */
  get isBusy(): boolean {
    return this.#isBusy
  }

  add(actions: readonly RaftAction[]): void {
    for (const action of actions) this.#actions.push(action)
  }

  /** Puts an action back, to be repeated before all others. */
  addFirst(action: RaftAction): void {
    this.#actions.unshift(action)
  }

  /** Carries out actions until none is left, or one has to wait. */
  work(): void {
    if (this.#isBusy || this.#isAborted) return
    for (;;) {
      const action = this.#actions.shift()
      if (action === undefined) break
      const done = this.#runner.run(action)
      if (done === undefined) continue
      this.#isBusy = true
      const goOn = () => {
        this.#isBusy = false
        this.work()
      }
      done.then(goOn, (error: unknown) => this.#runner.failed(error))
      return
    }
    this.#runner.drained()
  }

  /** Makes `work` do nothing until `resume`. The queue must not be busy. */
  suspend(): void {
    this.#isBusy = true
  }

  resume(): void {
    this.#isBusy = false
  }

  /** Makes `work` do nothing from now on. */
  abort(): void {
    this.#isAborted = true
  }
}
