/** Every transaction writes its value once to each of these partitions. */
export const PARTITIONS = [0, 1, 2]
/** The value of a writer's last transaction. */
export const END = 'end'

/** A client that writes transactions to its own topic, and finally reads them. */
export interface Writer {
  readonly topic: string
  /** Values of the transactions that are known to be committed, in order. */
  readonly committed: readonly string[]
  /** Values of the transactions that are known to be aborted. */
  readonly aborted: ReadonlySet<string>
  /** The values that a new read_committed consumer got after the faults, by partition. */
  readonly finalRead: readonly (readonly string[])[]
}
