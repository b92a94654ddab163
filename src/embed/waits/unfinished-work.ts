import { ErrorCode, KafkaError } from '#protocol'
import { partitionName } from '../../base/partition-key.ts'
import { pushAll } from '../../base/push-all.ts'
import type { GroupCoordinator } from '../../broker/group/group-coordinator.ts'
import { unlessRefused } from '../../broker/group/unless-refused.ts'
import { NotYet } from '../../env/until.ts'
import { clientText, ignoreText, STREAMS_COMMITS_LATER } from '../consumers/consumer-text.ts'
import {
  type FetchPosition,
  isIgnored,
  isIgnoredMember,
  type KnownConsumers,
  type KnownGroup,
  type KnownMember,
} from '../consumers/known-consumers.ts'
import { NEXT_REQUEST_MS, progressOf, QUIET_MS } from '../consumers/verdicts.ts'
import type { ClearRecordsOptions } from '../contract/contract.ts'
import { shortLine } from '../contract/failure-text.ts'
import type { Instruments } from '../instruments/instruments.ts'
import type { ClusterView, Source } from '../view/cluster-view.ts'
import { committedOffsets, coordinatorOf, neverCommits } from '../view/groups.ts'
import { RecordReader } from '../view/record-reader.ts'

/** The time for a write that a handler has begun, and has not awaited. */
const SHORT_QUIET_MS = 150
/** The time for a handler whose end no request shows. */
const LONG_QUIET_MS = 1_200
/** The writer of kafka-go holds a record back for this long by default. */
const LINGER_OF_KAFKA_GO_MS = 1_000
/** The consumer that restores state drops a changelog without a request, even with records in hand. */
const RESTORER_OF_STREAMS = '-restore-consumer'
/** The group of a webhook, whose name ends with a random id. */
const WEBHOOK_GROUP = /^(ottla-webhook-.+)-[\da-f]{16}$/

/** One look at what the clients still have to do with the stored records. */
export class UnfinishedWork {
  /** The lines about streams groups (KIP-1071), which `describe` puts here and not in its result. */
  readonly ofStreamsGroups: string[] = []
  readonly #view: ClusterView
  readonly #known: KnownConsumers
  readonly #instruments: Instruments
  readonly #options: ClearRecordsOptions
  /** The members that may still run, and are not ignored. */
  readonly #members: readonly KnownMember[]
  readonly #sources: ReadonlyMap<string, Source>
  readonly #positions: ReadonlyMap<string, FetchPosition[]>
  /** Lines that may be due to another group with the same client id. */
  readonly #doubts: string[] = []
  /** `clearRecords` precedes each test, and saves time by what it knows of some libraries. */
  readonly #isClearing: boolean
  #quietMs = SHORT_QUIET_MS

  /** `sources` has the partitions that are not empty, by name. */
  constructor(
    view: ClusterView,
    instruments: Instruments,
    sources: ReadonlyMap<string, Source>,
    options: ClearRecordsOptions,
    call: 'clearRecords' | 'waitForIdle',
  ) {
    this.#isClearing = call === 'clearRecords'
    this.#view = view
    this.#known = instruments.consumers
    this.#instruments = instruments
    this.#sources = sources
    this.#options = options
    const running = this.#known.members.filter((it) => this.#known.mayRun(it))
    this.#members = running.filter((it) => !isIgnoredMember(it, options.ignore))
    const isCurrent = (it: FetchPosition) => it.topicId === sources.get(it.name)?.replica.topicId
    this.#positions = Map.groupBy(this.#known.allPositions.filter(isCurrent), ({ name }) => name)
  }

  /** Resolves to a line for each piece of work. */
  async describe(): Promise<string[]> {
    const ofGroups = [...Map.groupBy(this.#members, (it) => it.group)].map(
      async ([group, members]) => {
        const found = await this.#ofGroup(group, members)
        if (group.type !== 'streams') return found
        pushAll(this.ofStreamsGroups, found)
        return []
      },
    )
    const lines = (await Promise.all([...ofGroups, this.#ofCoordinators()])).flat()
    if (lines.length === 0) lines.push(...this.#doubts)
    const positions = [...this.#positions.values()].flat()
    // What is known of a group says more than the position of its member.
    const unnamed = lines.length === 0 ? positions : positions.filter((it) => !it.isOfGroup)
    lines.push(...this.#ofPollers())
    return [...lines, ...unnamed.flatMap((it) => this.#ofPosition(it) ?? [])]
  }

  #isIgnored(name: string): boolean {
    return isIgnored(name, this.#options.ignore)
  }

  #allowForHandler(clientId: string): void {
    const lingerMs = clientId.includes('segmentio/kafka-go') ? LINGER_OF_KAFKA_GO_MS : 0
    this.#quietMs = Math.max(this.#quietMs, LONG_QUIET_MS + lingerMs)
  }

  async #ofGroup(group: KnownGroup, members: readonly KnownMember[]): Promise<string[]> {
    const { groupId, startedAt } = group
    const subject = `group ${shortLine(groupId)}`
    const ofStreams = group.isOfKafkaStreams ? ` ${STREAMS_COMMITS_LATER}` : ''
    const hint = stuckText(groupId) + ofStreams
    const coordinator = await coordinatorOf(this.#view, groupId)
    if (coordinator instanceof NotYet) return [coordinator.complaint()]
    const topics = new Set(members.flatMap((member) => member.topics))
    if (coordinator && group.type === 'share') return this.#ofShare(coordinator, groupId, topics)
    const committed = await committedOffsets(coordinator, groupId)
    if (committed === undefined) return [`${subject} has no coordinator`]
    const lines: string[] = []
    for (const [name, source] of this.#sources) {
      if (!topics.has(source.replica.topic)) continue
      const member = members.findLast(({ assigned }) => assigned.has(name))
      const hasGotRecords = member?.client.fetchedTo.has(name) === true
      const offset = Math.max(committed.get(name) ?? 0, startedAt.get(name) ?? 0)
      const isCommitted = !(await new RecordReader(this.#view).hasRecordFrom(source, offset))
      const showsEndBy = this.#isClearing ? member?.showsEndBy : undefined
      if (hasGotRecords && !(isCommitted && showsEndBy)) this.#allowForHandler(member.client.id)
      const isAtEnd = () => member !== undefined && this.#fetchesAtEnd(member, name, source)
      if (isCommitted) {
        // aiokafka, for one, commits during its handler, but does not fetch.
        const mustFetch = hasGotRecords && showsEndBy !== 'commit' && !member.caller?.closed
        const doubts = group.type === 'streams' ? lines : this.#doubts
        if (mustFetch && !isAtEnd()) doubts.push(`${stoppedText(subject, name)}. ${hint}`)
        continue
      }
      // Most libraries fetch during a handler, so that only a commit shows its end.
      const showsEnd = member?.showsEndBy === 'commit and fetch' && neverCommits(committed)
      const needsNoCommit = !hasGotRecords || !(this.#options.waitForCommits ?? !showsEnd)
      if (!isAtEnd()) {
        lines.push(`${subject} has not finished ${placeText(name, offset, source)}. ${hint}`)
      } else if (!needsNoCommit) {
        const option = group.isOfKafkaStreams ? STREAMS_COMMITS_LATER : uncommittedText(groupId)
        lines.push(`${subject} has not committed ${placeText(name, offset, source)}. ${option}`)
      }
    }
    const isOwed = this.#instruments.chaosAndCheck?.chaos?.awaitsRedelivery(groupId, undefined)
    return isOwed ? [...lines, `${subject} has not finished the records that come again`] : lines
  }

  /** Members of several groups may have one client id, and then all must be at the end. */
  #fetchesAtEnd({ client }: KnownMember, name: string, source: Source): boolean {
    const owners = this.#members.filter((it) => it.client.id === client.id && it.assigned.has(name))
    const atEnd = this.#known
      .positionsOfMembers(client.id, name)
      .filter((it) => it.offset >= source.endOffset && this.#progressOf(it, source) === 'finished')
      .filter((it) => it.askedAtMs > client.leftAtMs || this.#known.isReading(it))
    return atEnd.length >= Math.max(1, owners.length)
  }

  #progressOf(position: FetchPosition, { endOffset }: Source) {
    return progressOf({
      isAtEnd: position.offset >= endOffset,
      holdsRecords: position.hasGotRecords,
      hasWorked: position.hasWorked,
      silentMs: this.#known.silentMs(position),
      quietMs: this.#options.quietMs,
    })
  }

  /** A reader in batches learns of new records from the end of a partition, and only then fetches. */
  #ofPollers(): string[] {
    return [...this.#sources].flatMap(([name, source]) => {
      const readers = (this.#positions.get(name) ?? []).filter(
        ({ isOfGroup, fetcher }) => !isOfGroup && !fetcher.isService,
      )
      if (readers.some((it) => it.offset >= source.endOffset)) return []
      const hasReader = readers.some(
        ({ fetcher }) => !fetcher.caller.closed && !this.#isIgnored(fetcher.clientId),
      )
      return this.#known.pollersOf(name).flatMap(({ clientId, seen }) => {
        const isAwaited = (seen.isReader || hasReader) && seen.firstEnd < source.endOffset
        if (!isAwaited || this.#isIgnored(clientId)) return []
        return `${clientText(clientId)} keeps asking for the end of ${name}, which no batch has fetched yet. ${stuckText(clientId)}`
      })
    })
  }

  async #ofShare({ shares }: GroupCoordinator, groupId: string, topics?: ReadonlySet<string>) {
    const subject = `group ${shortLine(groupId.replace(WEBHOOK_GROUP, '$1'))}`
    const read = await unlessRefused(shares.progress(groupId, undefined))
    const lines = read === undefined ? [`${subject} has no coordinator`] : []
    for (const { topicName, partitions } of read ?? []) {
      for (const { partition, progress } of topics?.has(topicName) === false ? [] : partitions) {
        const name = partitionName(topicName, partition)
        const source = this.#sources.get(name)
        const offset = progress instanceof KafkaError ? 0 : progress.startOffset
        if (source && (await new RecordReader(this.#view).hasRecordFrom(source, offset))) {
          lines.push(`${subject} has not acknowledged ${placeText(name, offset, source)}`)
        }
      }
    }
    return lines
  }

  /** Describes open transactions, and webhooks, whose share groups have no members. */
  async #ofCoordinators(): Promise<string[]> {
    const holdsUp =
      this.#options.topics === undefined ||
      [...this.#sources.values()].some(
        ({ replica, endOffset }) => replica.log.lastStableOffset(endOffset) < endOffset,
      )
    const ofNodes = this.#view.running.map(async ({ transactions, groups }) => {
      const open = await unlessRefused(
        transactions.list((it) => holdsUp && /^(Ongoing|Prepare)/.test(it.state)),
      )
      const listed = await unlessRefused(groups.list())
      if (open === undefined || listed === undefined) return ['a coordinator is still loading']
      const webhooks = listed.map(({ groupId }) => {
        const name = WEBHOOK_GROUP.exec(groupId)?.[1]
        return name === undefined || this.#isIgnored(name) ? [] : this.#ofShare(groups, groupId)
      })
      return [
        ...open.flatMap(({ transactionalId }) => this.#ofTransaction(transactionalId)),
        ...(await Promise.all(webhooks)).flat(),
      ]
    })
    return (await Promise.all(ofNodes)).flat()
  }

  #ofTransaction(transactionalId: string): string[] {
    const line = `the transaction of ${shortLine(transactionalId)} is open`
    if (this.#isClearing) return [line]
    if (this.#isIgnored(transactionalId)) return []
    return [`${line}. Only if the test means that, pass ${ignoreText(transactionalId)}.`]
  }

  /**
   * Each fetch must reach the end, also past the markers of transactions. A client whose offset is
   * removed would jump to the end later, over the records of the next test.
   */
  #ofPosition(position: FetchPosition): string | undefined {
    const known = this.#known
    const { fetcher, name, offset, isOfGroup } = position
    const { caller, clientId } = fetcher
    const source = this.#sources.get(name)
    if (source === undefined || this.#isIgnored(clientId)) return undefined
    const isOfIgnored = ({ group, client, topics }: KnownMember) =>
      client.id === clientId && topics.includes(position.topic) && this.#isIgnored(group.groupId)
    if (isOfGroup && (caller.closed || known.members.some(isOfIgnored))) return undefined
    if (position.hasWorked && !isOfGroup && !caller.closed) this.#allowForHandler(clientId)
    // The lines of a streams group hold up only `waitForIdle`, so the others need its position.
    const isOfStreams = this.#members.some(
      ({ group, client }) => group.type === 'streams' && client.id === clientId,
    )
    const mayHaveLeft =
      (isOfGroup && !isOfStreams) ||
      clientId.endsWith(RESTORER_OF_STREAMS) ||
      caller.closed ||
      fetcher.isService ||
      fetcher.brokerId !== source.replica.leaderId ||
      position.errorCode !== ErrorCode.NONE ||
      !(position.isAsked || position.hasGotRecords)
    if (mayHaveLeft && known.silentMs(position) >= NEXT_REQUEST_MS) return undefined
    const subject = clientText(clientId)
    const progress = this.#progressOf(position, source)
    if (progress === 'behind') {
      return `${subject} has not finished ${placeText(name, offset, source)}. ${stuckText(clientId)}`
    }
    if (mayHaveLeft || progress === 'finished') return undefined
    return `${stoppedText(subject, name)}. It counts as finished after quietMs.`
  }

  /** Describes what has happened within the quiet time, which `describe` must have found before. */
  recentActivity(counted: ReadonlySet<string>): { ofWriters: string[]; ofConsumers: string[] } {
    const { nowMs, writes, workedAtMs } = this.#known
    const { quietMs = this.#isClearing ? this.#quietMs : QUIET_MS, topics } = this.#options
    const remedy = this.#isClearing ? 'keep that topic' : 'name the others in the option topics'
    const sinceMs = nowMs - quietMs
    const ofWriters = [...writes].flatMap(([topic, { clientId, atMs }]) => {
      if (atMs <= sinceMs || !counted.has(topic)) return []
      if (clientId === undefined) return this.#isClearing ? [] : `the test still writes to ${topic}`
      return `${clientText(clientId)} still writes to ${topic}; if it always does, ${remedy}`
    })
    const ofConsumers = [...workedAtMs].flatMap(([topic, atMs]) => {
      if (atMs <= sinceMs || (topics !== undefined && !counted.has(topic))) return []
      const readers = this.#readersOf(topic)
      if (readers.length > 0 && readers.every(({ isIgnored }) => isIgnored)) return []
      const reader = readers.find(({ isIgnored }) => !isIgnored)
      const always = reader
        ? ` If they never rest on purpose, pass ${ignoreText(reader.name)}.`
        : ''
      return `the consumers of ${topic} have not been quiet for ${quietMs} ms. If they are slow, raise timeoutMs.${always}`
    })
    return { ofWriters, ofConsumers }
  }

  /**
   * Returns a line for each topic that is read, and to which a client has written within the quiet
   * time. `isAll` says that consumers have worked on no other topic in that time.
   */
  beats(counted: ReadonlySet<string>): { lines: string[]; isAll: boolean } {
    const { nowMs, writes, workedAtMs } = this.#known
    const sinceMs = nowMs - (this.#options.quietMs ?? QUIET_MS)
    const read = [...workedAtMs].filter(([topic, atMs]) => atMs > sinceMs && counted.has(topic))
    const lines = read.flatMap(([topic]) => {
      const { clientId, atMs = 0 } = writes.get(topic) ?? {}
      if (clientId === undefined || atMs <= sinceMs) return []
      return `If ${topic} has a heartbeat, name the other topics in the option topics, and ignore no group.`
    })
    return { lines, isAll: lines.length === read.length }
  }

  /** Returns the groups that read a topic, and the clients that do so without a group. */
  #readersOf(topic: string): { name: string; isIgnored: boolean }[] {
    const { members, allPositions } = this.#known
    const { ignore } = this.#options
    return [
      ...members
        .filter((it) => it.topics.includes(topic))
        .map((it) => ({ name: it.group.groupId, isIgnored: isIgnoredMember(it, ignore) })),
      ...allPositions
        .filter((it) => it.topic === topic && !it.isOfGroup)
        .map(({ fetcher: { clientId: name } }) => ({ name, isIgnored: isIgnored(name, ignore) })),
    ]
  }
}

function stuckText(name: string): string {
  return `Its handler may hang or throw. If it is only slow, raise timeoutMs. Only if the test has paused or broken it on purpose, pass ${ignoreText(name)}.`
}

function uncommittedText(groupId: string): string {
  return `Its handler may hang or throw. If it is only slow or commits rarely, raise timeoutMs. Only if it is meant not to commit, pass ${ignoreText(groupId)}.`
}

function stoppedText(subject: string, name: string): string {
  return `${subject} has got records of ${name}, and has stopped fetching`
}

function placeText(name: string, offset: number, { replica, endOffset }: Source): string {
  return `${name}, at offset ${Math.max(offset, replica.log.logStartOffset)} of ${endOffset}`
}
