import { ErrorCode, KafkaError } from '#protocol'
import {
  type Assignment,
  difference,
  heldBy,
  intersection,
  isEmpty,
  isSame,
  NOTHING_ASSIGNED,
  onlyWhere,
  union,
} from './assignment.ts'
import {
  type CurrentAssignment,
  type Reconciliation,
  reconcile,
} from './consumer/reconciliation.ts'

/** What a heartbeat says about the member's assignment. */
export interface OwnedReport {
  readonly memberEpoch: number
  /** The partitions that the member reports as owned, or undefined if they have not changed. */
  readonly owned: Assignment | undefined
}

export interface AcknowledgementWait {
  readonly nowMs: number
  /** How long the member may take to acknowledge partitions of a topic; 0 if it need not. */
  readonly limitMs: (topicId: string) => number
}

/**
 * The partitions, or tasks, that a member of a consumer or streams group has reported as owned.
 * They are not stored.
 *
 * A client may drop a late response without saying so, and it reports its old assignment until it
 * has taken up a new one. A report without a partition can therefore mean that the member is about
 * to read it. So a member is sent its assignment until it reports it, and is asked to revoke only
 * partitions that it has acknowledged.
 */
export class OwnedPartitions {
  /**
   * The partitions in the member's latest report, or undefined if an earlier coordinator got it.
   */
  #reported: Assignment | undefined = NOTHING_ASSIGNED
  /** The assigned partitions that have been in a report since the member got them. */
  #acknowledged = NOTHING_ASSIGNED
  #waitingSinceMs: number | undefined

  /** Marks the latest report as unknown, for a member that was loaded from the log. */
  forget(): void {
    this.#reported = undefined
  }

  /**
   * Notes the report of a heartbeat, and returns the member's next step, or `step.current` if it
   * has to wait. Throws `KafkaError` if the step needs a report and there is none.
   */
  reconcile(
    { memberEpoch, owned }: OwnedReport,
    step: Omit<Reconciliation, 'owned'>,
    { nowMs, limitMs }: AcknowledgementWait,
  ): CurrentAssignment {
    const { current } = step
    const joins = memberEpoch === 0
    if (owned !== undefined) this.#reported = intersection(heldBy(current), owned)
    const earlier = joins ? NOTHING_ASSIGNED : this.#acknowledged
    this.#acknowledged = intersection(current.assigned, union(earlier, owned ?? NOTHING_ASSIGNED))
    // The member has missed a response. Advancing it again could put it two epochs behind.
    if (!joins && memberEpoch !== current.memberEpoch) return current
    const waitingSinceMs = this.#waitingSinceMs ?? nowMs
    this.#waitingSinceMs = undefined
    const next = reconcile({ owned: this.#reported, ...step })
    if (joins || next === current) return next
    const revoked = difference(current.assigned, next.assigned)
    if (isEmpty(revoked)) return next
    if (this.#reported === undefined) {
      // Clients send all fields after this error. librdkafka does not after a timeout.
      throw new KafkaError(
        ErrorCode.COORDINATOR_NOT_AVAILABLE,
        'The coordinator has changed, and needs a heartbeat with all fields.',
      )
    }
    const awaited = onlyWhere(difference(revoked, this.#acknowledged), (id) => limitMs(id) > 0)
    if (isEmpty(awaited)) return next
    if ([...awaited.keys()].some((topicId) => nowMs < waitingSinceMs + limitMs(topicId))) {
      this.#waitingSinceMs = waitingSinceMs
      return current
    }
    // The wait is over. The member may have taken up the unacknowledged partitions, so they count
    // as owned until a later report lacks them.
    this.#reported = union(this.#reported, awaited)
    return reconcile({ owned: this.#reported, ...step })
  }

  /** Reports whether the response to a heartbeat must contain the assignment `next`. */
  mustBeSent(
    { memberEpoch, owned = this.#reported }: OwnedReport,
    current: CurrentAssignment,
    next: CurrentAssignment,
  ): boolean {
    if (memberEpoch === 0 || memberEpoch !== current.memberEpoch || owned === undefined) return true
    return !isSame(current.assigned, next.assigned) || !isSame(owned, next.assigned)
  }
}
