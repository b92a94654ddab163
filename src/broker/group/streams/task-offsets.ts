import type { GroupCount } from '../group-count.ts'
import type { KeptMemory } from '../kept-memory.ts'
import type { Topology } from './streams-records.ts'

/** The sum of the offsets in a task's changelog partitions. */
export interface TaskOffset {
  readonly subtopologyId: string
  readonly partition: number
  readonly offset: number
}

export interface ReportedOffsets {
  /** How far the state on the member's disk goes, also for tasks that it does not run. */
  readonly taskOffsets: readonly TaskOffset[]
  /** Where the changelogs of its tasks end. */
  readonly taskEndOffsets: readonly TaskOffset[]
}

/** A heartbeat's lists. Each is null if it has not changed. */
export type OffsetReport = {
  readonly [List in keyof ReportedOffsets]: readonly TaskOffset[] | null
}

const NOTHING_REPORTED: ReportedOffsets = { taskOffsets: [], taskEndOffsets: [] }
const OFFSET_BYTES = 128

/** The offsets that the members of a streams group have reported. As in Kafka, none is stored. */
export class TaskOffsets {
  readonly #count: GroupCount
  readonly #kept: KeptMemory
  readonly #byMember = new Map<string, ReportedOffsets>()

  constructor(count: GroupCount, kept: KeptMemory) {
    this.#count = count
    this.#kept = kept
  }

  of(memberId: string): ReportedOffsets {
    return this.#byMember.get(memberId) ?? NOTHING_REPORTED
  }

  /** Returns a member's offsets after a report, without those of unknown subtopologies. */
  after(memberId: string, report: OffsetReport, { subtopologies }: Topology): ReportedOffsets {
    const before = this.of(memberId)
    if (report.taskOffsets === null && report.taskEndOffsets === null) return before
    // The topology's own strings are kept, so that an entry has a fixed size.
    const ids = new Map(subtopologies.map(({ subtopologyId }) => [subtopologyId, subtopologyId]))
    const known = (list: readonly TaskOffset[] | null) =>
      list?.flatMap(({ subtopologyId: id, partition, offset }) => {
        const subtopologyId = ids.get(id)
        return subtopologyId === undefined ? [] : { subtopologyId, partition, offset }
      })
    return {
      taskOffsets: known(report.taskOffsets) ?? before.taskOffsets,
      taskEndOffsets: known(report.taskEndOffsets) ?? before.taskEndOffsets,
    }
  }

  /** Keeps the offsets if their host has the memory. Without them, tasks are only less sticky. */
  set(memberId: string, clientHost: string, offsets: ReportedOffsets): void {
    if (offsets === this.of(memberId)) return
    this.delete(memberId)
    const bytes = OFFSET_BYTES * (offsets.taskOffsets.length + offsets.taskEndOffsets.length)
    if (bytes === 0 || !this.#count.hasRoomFor(clientHost, bytes, false)) return
    this.#byMember.set(memberId, offsets)
    this.#kept.set(keyOf(memberId), { clientHost, bytes })
  }

  delete(memberId: string): void {
    if (this.#byMember.delete(memberId)) this.#kept.delete(keyOf(memberId))
  }
}

function keyOf(memberId: string): string {
  return `task offsets/${memberId}`
}
