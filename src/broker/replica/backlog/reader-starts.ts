import { keepNewest } from '../../../base/keep-newest.ts'
import type { Clock } from '../../../env/env.ts'
import type { Partition } from '../partition.ts'

/** The last answer to a client's ListOffsets for one partition. */
interface Answer {
  readonly timestamp: number
  readonly offset: number
  readonly atMs: number
  /** When the client last asked for another timestamp. */
  readonly otherAtMs: number
}

const MAX_READERS_OF_PARTITION = 16
const MAX_READER_LENGTH = 300
/** The clock of a group's coordinator may be this far ahead of the leader's. */
const SKEW_MS = 2_000

/** Names a client in the same way at its coordinator and at a leader. It is empty if too long. */
export function readerName(client: { clientHost: string; clientId: string | null }): string {
  const name = `${client.clientHost} ${client.clientId ?? ''}`
  return name.length > MAX_READER_LENGTH ? '' : name
}

/**
 * Where consumers have started in the partitions that this broker leads. A fetch names no group,
 * but a member without a committed offset first asks ListOffsets for its start.
 */
export class ReaderStarts {
  readonly #clock: Clock
  readonly #answers = new WeakMap<Partition, Map<string, Answer>>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  note(partition: Partition, reader: string, timestamp: number, offset: number): void {
    if (reader === '') return
    const answers = this.#answers.getOrInsertComputed(partition, () => new Map())
    const last = answers.get(reader)
    const otherAtMs = (last?.timestamp === timestamp ? last.otherAtMs : last?.atMs) ?? -Infinity
    answers.delete(reader)
    answers.set(reader, { timestamp, offset, atMs: this.#clock.now(), otherAtMs })
    keepNewest(answers, MAX_READERS_OF_PARTITION)
  }

  /**
   * Returns the offset that the reader was given since its group reads the topic. It is unknown if
   * the reader has asked for several, such as both ends, or shares its name with one that has.
   */
  startOf(partition: Partition, reader: string, sinceMs: number): number | undefined {
    const answer = this.#answers.get(partition)?.get(reader)
    if (answer === undefined || answer.offset < 0) return undefined
    const fromMs = sinceMs - SKEW_MS
    return answer.atMs >= fromMs && answer.otherAtMs < fromMs ? answer.offset : undefined
  }
}
