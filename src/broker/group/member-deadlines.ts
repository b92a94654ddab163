import { Deadline } from '../coordinator/deadlines.ts'
import type { CurrentAssignment } from './consumer/reconciliation.ts'
import type { GroupRecord } from './group-records.ts'
import type { ProtocolOptions } from './protocol-options.ts'

interface RevokingMember {
  readonly current: Pick<CurrentAssignment, 'state'>
  readonly facts: { readonly rebalanceTimeoutMs: number }
}

/** The deadlines that a member of a consumer, share or streams group must meet, or be removed. */
export class MemberDeadlines {
  readonly #options: Pick<ProtocolOptions, 'host' | 'clock'>
  readonly #session: Deadline<GroupRecord>
  readonly #step: Deadline<GroupRecord>

  /** `names` identify the member in messages. `remove` returns the records that remove it. */
  constructor(
    options: Pick<ProtocolOptions, 'host' | 'clock' | 'logger'>,
    names: { readonly groupId: string; readonly memberId: string },
    remove: () => readonly GroupRecord[],
  ) {
    this.#options = options
    const removal = (reason: string) =>
      new Deadline(() => {
        options.logger.debug({ ...names, reason }, 'member was removed')
        return remove()
      })
    this.#session = removal('member stopped sending heartbeats')
    this.#step = removal('member did not take its next step in time')
  }

  restartSession(timeoutMs: number): void {
    this.#set(this.#session, timeoutMs)
  }

  /** Limits the time that the member has to revoke partitions or, if classic, to join and sync. */
  limitStep({ rebalanceTimeoutMs }: RevokingMember['facts']): void {
    this.#set(this.#step, rebalanceTimeoutMs)
  }

  /** Starts the deadline for revoking if the member has to revoke, and clears it otherwise. */
  limitRevocation({ current, facts }: RevokingMember): void {
    if (current.state === 'unrevoked') this.limitStep(facts)
    else this.stepTaken()
  }

  get isStepLimited(): boolean {
    return this.#step.isSet
  }

  stepTaken(): void {
    this.#options.host.deadlines.clear(this.#step)
  }

  clear(): void {
    this.#options.host.deadlines.clear(this.#session)
    this.stepTaken()
  }

  #set(deadline: Deadline<GroupRecord>, timeoutMs: number): void {
    const { host, clock } = this.#options
    host.deadlines.set(deadline, clock.monotonicMs() + timeoutMs)
  }
}
