import { KafkaError } from '#protocol'
import { type Clock, type Logger, NetworkError, type Timer } from '../../env/env.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { RaftDriver } from './raft-driver.ts'

/**
 * The pause between attempts to join. It is short, because a failure of another node may leave the
 * quorum without a leader until this node votes.
 */
const PAUSE_MS = 200
const VOTERS = 3
/** A spare node lets this many attempts pass, since a voter with a new disk leaves for a moment. */
const SPARE_ATTEMPTS = 50

/**
 * Lets a node of a joinable cluster ask for a vote only if it had one, or to make three voters.
 * The second node waits for the third, since two voters stop when either of them does.
 */
export function whenVoteIsNeeded(
  metadataLog: RaftDriver,
  metadata: MetadataView,
): Pick<RaftDriver, 'joinVoters'> {
  let hadVote = false
  let attemptsToPass = 0
  const isNeeded = () => {
    const { voters, self } = metadataLog.raft
    hadVote ||= voters.byId(self.id) !== undefined
    if (hadVote) return true
    if (voters.size >= VOTERS) attemptsToPass = SPARE_ATTEMPTS
    if (attemptsToPass-- > 0) return false
    return [...metadata.current.brokers.values()].filter(({ fenced }) => !fenced).length >= VOTERS
  }
  return { joinVoters: async () => (isNeeded() ? metadataLog.joinVoters() : 'nobody to ask') }
}

/**
 * Asks the leader to make this controller a voter, until it is one (KIP-1186). After that it never
 * asks again until the next start, since a voter is only removed deliberately.
 */
export class AutoJoin {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #metadataLog: Pick<RaftDriver, 'joinVoters'>
  #timer: Timer | undefined
  #stopped = false
  /** True once a request has failed. The leader may have carried it out all the same. */
  #hasAsked = false

  constructor(clock: Clock, logger: Logger, metadataLog: Pick<RaftDriver, 'joinVoters'>) {
    this.#clock = clock
    this.#logger = logger
    this.#metadataLog = metadataLog
  }

  start(): void {
    void this.#join()
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  async #join(): Promise<void> {
    try {
      const outcome = await this.#metadataLog.joinVoters()
      const hasJoined = outcome === 'joined' || (outcome === 'already a voter' && this.#hasAsked)
      if (hasJoined) this.#logger.info({}, 'this controller is now a voter')
      if (outcome !== 'nobody to ask') return
    } catch (error) {
      if (!(error instanceof KafkaError) && !(error instanceof NetworkError)) throw error
      this.#hasAsked = true
      this.#logger.debug({ reason: error.message }, 'not a voter yet')
    }
    if (!this.#stopped) this.#timer = this.#clock.after(PAUSE_MS, () => void this.#join())
  }
}
