import type { TimeBudget } from '../../env/time-budget.ts'
import type { Content } from './format.ts'

/** What one object of the backup is made from. */
export interface Part {
  readonly key: string
  /** True if a change should not wait for the interval. */
  readonly isUrgent: boolean
  /**
   * Changes whenever the content may have changed, and is cheap to get. Undefined while there is
   * nothing to upload.
   */
  version(): number | undefined
  /** Rejects with `TooLarge`, `KafkaError` or `CodecError`. */
  content(budget: TimeBudget): Promise<Content>
}
