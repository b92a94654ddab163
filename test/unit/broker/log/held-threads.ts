import { fileURLToPath } from 'node:url'
import type { ToThread } from '../../../../src/broker/log/checker/messages.ts'
import type { StartThread } from '../../../../src/env/env.ts'
import { threadsOf } from '../../../../src/env/node/process/thread.ts'

const script = fileURLToPath(new URL('../../../../dist/checker-thread.js', import.meta.url))

/** A batch on its way to a thread. */
export interface HeldBatch {
  readonly sizeBytes: number
  /** Lets the thread have it, and resolves when its reply has been handled. */
  pass(): Promise<void>
  /** Makes the thread throw instead. */
  kill(): void
}

/** The real threads that check batches, which get each batch only when the test says so. */
export class HeldThreads {
  readonly held: HeldBatch[] = []
  isHolding = true
  alive = 0
  replies = 0

  readonly start: StartThread = (heard, failed) => {
    let onReply: () => void = () => undefined
    const thread = threadsOf(script)((message) => {
      this.replies++
      heard(message)
      onReply()
    }, failed)
    this.alive++
    return {
      tell: (message) => {
        const pass = () =>
          new Promise<void>((resolve) => {
            onReply = resolve
            thread.tell(message)
          })
        const { sizeBytes } = message as ToThread
        if (this.isHolding) this.held.push({ sizeBytes, pass, kill: () => thread.tell({}) })
        else void pass()
      },
      end: () => {
        this.alive--
        thread.end()
      },
    }
  }

  passAll(): void {
    this.isHolding = false
    for (const { pass } of this.held.splice(0)) void pass()
  }
}
