import type { Steps } from '../../../base/steps.ts'
import type { Clock } from '../../../env/env.ts'
import { othersTurn } from '../../../env/pause.ts'

/** Lets other clients have their turn between the steps. */
export async function inTurns<Value>(clock: Clock, steps: Steps<Value>): Promise<Value> {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
    await othersTurn(clock)
  }
}
