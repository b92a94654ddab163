import type { MirrorProblem, SourceTopic, SyncStatus } from '#protocol'
import type { KafkaClient } from '../client/kafka-client.ts'
import type { Timer } from '../env/env.ts'
import { syncAcls } from './acl-sync.ts'
import { type Cluster, inChanges } from './cluster.ts'
import { OffsetSync, type SyncedOffsets } from './offset-sync.ts'
import { problemOf, RECREATED, someOf, whileDoing } from './problems.ts'
import { planTopics } from './topic-plan.ts'

interface Round extends SyncedOffsets {
  /** Notes on what the source has and mirrors do not copy, such as users. */
  readonly omissions: readonly string[]
}

export const NEVER_SYNCED: SyncStatus = {
  syncedAtMs: null,
  groupCount: 0,
  aclCount: 0,
  problems: [],
  notes: [],
}

/** Rounds that take long are followed by pauses of so many times their length, up to a limit. */
const PAUSE_FACTOR = 3
const MAX_PAUSE_MS = 30_000
/** The pause after a round that has changed topics, since some of them may be only half set up. */
const BRIEF_PAUSE_MS = 250

/**
 * Syncs the topics, configs, ACLs and group offsets of one mirror, in rounds. It runs on one
 * broker. If two brokers both run it for a moment, they make the same changes.
 */
export class Coordinator {
  status = NEVER_SYNCED
  readonly source: KafkaClient
  readonly #cluster: Cluster
  readonly #name: string
  readonly #offsets: OffsetSync
  #turn: Promise<unknown> = Promise.resolve()
  #timer: Timer | undefined
  #isStopped = false
  #hasChangedTopics = false
  #aclOmissions: readonly string[] = []

  constructor(cluster: Cluster, name: string, source: KafkaClient) {
    this.#cluster = cluster
    this.#name = name
    this.source = source.fork()
    this.#offsets = new OffsetSync(cluster, this.source, name)
    void this.#repeat()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.source.close()
  }

  /** Runs `work` between rounds, so that no older offsets are committed after its own. */
  inTurn<Value>(work: () => Promise<Value>): Promise<Value> {
    const working = this.#turn.then(work, work)
    this.#turn = working
    return working
  }

  async #repeat(): Promise<void> {
    const { clock, config } = this.#cluster.host
    const startMs = clock.monotonicMs()
    const { problems } = await this.inTurn(() => this.round(false))
    if (this.#isStopped) return
    const usualMs = config.get('ottla.mirror.sync.interval.ms')
    const tookMs = problems.length > 0 ? 0 : clock.monotonicMs() - startMs
    const pauseMs = this.#hasChangedTopics
      ? Math.min(usualMs, BRIEF_PAUSE_MS)
      : Math.max(usualMs, Math.min(MAX_PAUSE_MS, PAUSE_FACTOR * tookMs))
    this.#timer = clock.after(pauseMs, () => void this.#repeat())
  }

  /** Runs one round of syncing. Must be called within `inTurn`. Never rejects. */
  async round(isLast: boolean): Promise<Round> {
    const problems: MirrorProblem[] = []
    const failed = (error: unknown): undefined => {
      problems.push({ topic: null, message: problemOf(error) })
    }
    let { syncedAtMs, aclCount, groupCount } = this.status
    let synced: SyncedOffsets = { groups: [], shareGroupIds: [], problems: [] }
    this.#hasChangedTopics = false
    try {
      aclCount = await this.#syncTopics(problems, failed)
      synced = await whileDoing('group offsets are not copied', this.#offsets.run(isLast))
      groupCount = synced.groups.length
      problems.push(...synced.problems)
      syncedAtMs = this.#cluster.host.clock.now()
    } catch (error) {
      failed(error)
      await whileDoing('group offsets may expire', this.#offsets.renewAlone()).catch(failed)
    }
    const omissions = this.#omissions(synced)
    const notes = [...this.#notes(synced), ...omissions]
    this.status = { syncedAtMs, aclCount, groupCount, problems, notes }
    return { ...synced, problems, omissions }
  }

  /** Syncs ACLs and then topics, so no topic lacks its ACLs. Resolves to the number of ACLs. */
  async #syncTopics(problems: MirrorProblem[], failed: (error: unknown) => undefined) {
    const [cluster, name] = [this.#cluster, this.#name]
    const mirror = cluster.mirror(name)
    const plan = await whileDoing('the source', planTopics(cluster, this.source, mirror))
    const syncing = mirror.copiesAcls ? syncAcls(cluster, this.source, name, plan.names) : undefined
    const acls = syncing && (await whileDoing('ACLs are not copied', syncing).catch(failed))
    for (const problem of plan.problems) problems.push(problem)
    const isCopy = (topic: SourceTopic) => cluster.image.topicsByName.get(topic.name)?.mirrored
    const outdated = syncing && !acls ? plan.outdated.filter(isCopy) : plan.outdated
    for (const topicId of plan.recreatedIds) {
      await cluster.alter(name, { type: 'fail', topicId, reason: RECREATED })
    }
    for (const topics of inChanges(outdated, ({ leaderEpochs }) => leaderEpochs.length)) {
      const refused = await cluster.alter(name, { type: 'follow', topics })
      this.#hasChangedTopics ||= refused.length < topics.length
      problems.push(...refused)
    }
    this.#aclOmissions = acls?.omissions ?? []
    return acls?.aclCount ?? 0
  }

  #omissions({ shareGroupIds }: SyncedOffsets): string[] {
    const hasUsers = this.source.settings.sasl !== undefined
    const shares = `share groups are not copied; set their offsets here: ${someOf(shareGroupIds)}`
    return [
      ...(hasUsers ? ['users and quotas are not copied; create them here'] : []),
      ...this.#aclOmissions,
      ...(shareGroupIds.length > 0 ? [shares] : []),
    ]
  }

  #notes({ groups }: SyncedOffsets): string[] {
    const active = groups.filter(({ isActiveHere }) => isActiveHere).map(({ groupId }) => groupId)
    return active.length > 0 ? [leftAlone(active)] : []
  }
}

export function leftAlone(groupIds: readonly string[]): string {
  return `groups that are active here keep their own offsets: ${someOf(groupIds.toSorted())}`
}
