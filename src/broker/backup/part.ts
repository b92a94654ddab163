import type { TimeBudget } from '../../env/time-budget.ts'
import type { Content } from './format.ts'

/** A part of the cluster's state that is backed up as one object. */
export interface Part {
  readonly key: string
  /** True if a change should not wait for the interval. */
  readonly isUrgent: boolean
  /**
   * Returns a cheap number that changes whenever the content may have changed, or undefined while
   * there is nothing to upload.
   */
  version(): number | undefined
  /** Builds the object's content. Rejects with `TooLarge`, `KafkaError` or `CodecError`. */
  content(budget: TimeBudget): Promise<Content>
}
