/** Work that yields after a few milliseconds, so that its caller can let others have a turn. */
export type Steps<Value> = Generator<void, Value, void>

/** One step handles this many characters or bytes, or `STEP_COUNT` items such as records. */
export const STEP_LENGTH = 64 * 1024
const STEP_COUNT = 2_048

/** Reports whether a loop should yield after the item with this index. */
export function endsStep(index: number): boolean {
  return index % STEP_COUNT === STEP_COUNT - 1
}

/** Runs all steps without a pause, for a caller that blocks nobody or has limited the work. */
export function atOnce<Value>(steps: Steps<Value>): Value {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}
