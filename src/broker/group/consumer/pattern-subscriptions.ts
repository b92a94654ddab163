import { KafkaError } from '#protocol'
import type { Clock, Logger, Timer } from '../../../env/env.ts'
import type { CoordinatorRuntime } from '../../coordinator/runtime.ts'
import type { MetadataView } from '../../metadata/image.ts'
import type { GroupCoordinatorShard, SubscribedPattern } from '../group-coordinator-shard.ts'
import type { GroupRecord } from '../group-records.ts'
import { PATTERN_REFRESH_DELAY_MS } from '../limits.ts'
import type { ResolvedPattern } from './consumer-records.ts'
import type { TopicFilter } from './consumer-requests.ts'
import { TopicPatterns } from './topic-patterns.ts'

/** Updates the topics that match the groups' patterns when the topics of the cluster change. */
export class PatternSubscriptions {
  readonly #runtime: CoordinatorRuntime<GroupCoordinatorShard, GroupRecord>
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #patterns: TopicPatterns
  #timer: Timer | undefined
  /** True once a group has subscribed by pattern since startup. */
  #isUsed = false
  #isStopped = false
  /** The offset of the image in which topics or ACLs last changed. */
  #changedOffset = 0

  constructor(
    runtime: CoordinatorRuntime<GroupCoordinatorShard, GroupRecord>,
    clock: Clock,
    metadata: MetadataView,
    logger: Logger,
  ) {
    this.#runtime = runtime
    this.#clock = clock
    this.#logger = logger
    this.#patterns = new TopicPatterns(clock, metadata)
    let { acls } = metadata.current
    metadata.subscribe((image, { created, deleted }) => {
      const isChanged = created.length > 0 || deleted.length > 0 || image.acls !== acls
      acls = image.acls
      if (isChanged) this.#changedOffset = image.offset
      if (this.#isUsed && isChanged) this.refreshSoon()
    })
  }

  /** See `TopicPatterns.resolve`. */
  resolve<Result>(
    regex: string,
    maySee: TopicFilter,
    use: (resolved: ResolvedPattern) => Promise<Result>,
  ): Promise<Result> {
    this.#isUsed = true
    return this.#patterns.resolve(regex, maySee, (resolved) => {
      // The refresh after a change may have run before the group had this pattern.
      if (resolved.version < this.#changedOffset) this.refreshSoon()
      return use(resolved)
    })
  }

  /**
   * Schedules all patterns to be resolved again after topics or ACLs have changed. Changes within a
   * second are handled together.
   */
  refreshSoon(): void {
    if (this.#isStopped) return
    this.#isUsed = true
    this.#timer ??= this.#clock.after(PATTERN_REFRESH_DELAY_MS, () => {
      this.#timer = undefined
      this.#refresh().catch((error: unknown) => {
        this.#logger.error({ err: error }, 'some regular expressions were not evaluated again')
      })
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  async #refresh(): Promise<void> {
    for (const partition of this.#runtime.ledPartitions()) {
      await this.#unlessRefused(partition, async () => {
        const patterns = await this.#runtime.read(partition, (shard) => shard.patterns())
        for (const pattern of patterns) {
          if (this.#isStopped) return
          await this.#unlessRefused(partition, () => this.#refreshOne(partition, pattern))
        }
      })
    }
  }

  async #refreshOne(
    partition: number,
    { groupId, regex, maySee }: SubscribedPattern,
  ): Promise<void> {
    await this.resolve(regex, maySee, (resolved) =>
      this.#runtime.run(partition, (shard) => shard.patternResolved(groupId, regex, resolved)),
    )
  }

  /**
   * Runs `work`, and ignores `KafkaError`. A partition that moves or is still loading is handled
   * after its load; a pattern that takes too long keeps its topics.
   */
  async #unlessRefused(partition: number, work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      this.#logger.debug({ err: error, partition }, 'regular expressions were not evaluated again')
    }
  }
}
