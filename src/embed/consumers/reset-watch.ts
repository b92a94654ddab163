import { keepNewest } from '../../base/keep-newest.ts'
import { NewestMap } from '../../base/newest-map.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { topicOf, type Watch, type Watches } from '../check/rule.ts'
import { shortLine } from '../contract/failure-text.ts'
import { clientText } from './consumer-text.ts'
import { askedIn } from './fetch-watch.ts'
import {
  type FetchPosition,
  type KnownConsumers,
  type KnownMember,
  MAX_KNOWN,
} from './known-consumers.ts'
import { HANDLER_MS } from './verdicts.ts'

const REMEDY = 'While an application runs, use clearRecords or DELETE /v1/test/records instead.'
/** A client that copes with a reset has the new id of its topic, and a new offset, by this time. */
const RECOVERY_MS = 3_500

interface Deleted {
  readonly position: FetchPosition
  /** When the client first asked for the old topic although the new one was there. */
  refusedAtMs?: number
}

/** Warns of clients that a reset has stranded, and of writes that belong to the test before it. */
export class ResetWatch {
  readonly #known: KnownConsumers
  /** For each transactional id, whether a reset has deleted it since its producer started. */
  readonly #transactionalIds = new NewestMap<boolean>(MAX_KNOWN)
  readonly #deleted = new WeakMap<Caller, Set<Deleted>>()
  /** Where consumers had records at the last reset, which they may not have handled. */
  #busy: FetchPosition[] = []
  #resetAtMs = 0

  constructor(known: KnownConsumers) {
    this.#known = known
  }

  /** Must be called when a reset has deleted the topics, before the consumers are reset. */
  noteReset(nodeCount: number): void {
    const known = this.#known
    if (nodeCount > 1) this.#warnOfRunning()
    this.#resetAtMs = known.nowMs
    for (const id of [...this.#transactionalIds.keys()]) this.#transactionalIds.set(id, true)
    this.#busy = known.positions.filter((it) => this.#mayBeBusy(it))
    for (const { caller, positions } of known.fetchers.values()) {
      this.#deleted.set(caller, new Set([...positions.values()].map((position) => ({ position }))))
    }
  }

  get watches(): Watches {
    return {
      InitProducerId: (_, { transactionalId: id }) => {
        if (id !== null) this.#transactionalIds.set(id, false)
      },
      AddPartitionsToTxn: (context, it) => this.#transacts(context, it.v3AndBelowTransactionalId),
      AddOffsetsToTxn: (context, it) => this.#transacts(context, it.transactionalId),
      EndTxn: (context, it) => this.#transacts(context, it.transactionalId),
      Produce: this.#produce,
      Fetch: this.#fetch,
    }
  }

  #warnOfRunning(): void {
    const known = this.#known
    const group = [...known.groups.values()].find((it) => known.liveMembersOf(it).length > 0)
    const reader = known.positions.find((it) => !it.isOfGroup && known.isReading(it))?.fetcher
    const subject = group
      ? `group ${shortLine(group.groupId)}`
      : reader && clientText(reader.clientId)
    if (subject === undefined) return
    warn(`reset has met ${subject} on a cluster, which may stall or miss records. ${REMEDY}`)
  }

  #mayBeBusy({ fetcher, name, offset, hasGotRecords, gotAtMs, isOfGroup }: FetchPosition): boolean {
    if (!hasGotRecords && this.#resetAtMs - gotAtMs > HANDLER_MS) return false
    const hasWork = ({ group, client, assigned }: KnownMember) =>
      client.id === fetcher.clientId &&
      assigned.has(name) &&
      (group.committed.get(name) ?? 0) < (client.fetchedTo.get(name) ?? offset)
    return !isOfGroup || this.#known.members.some(hasWork)
  }

  #transacts({ clientId }: RequestContext, id: string | null): void {
    if (id === null || !this.#transactionalIds.get(id)) return
    this.#transactionalIds.set(id, false)
    const producer = `the transactional id ${shortLine(id)} of ${clientText(clientId)}`
    this.#tell(`reset has deleted ${producer}, whose producer fails until it is created again.`)
  }

  /** A write is late if it comes before any consumer has got a record of the next test. */
  readonly #produce: Watch<'Produce'> = (context, { topicData, transactionalId }) => {
    this.#transacts(context, transactionalId)
    if (this.#busy.length === 0) return
    const { nowMs, allPositions } = this.#known
    if (allPositions.some(({ gotAtMs }) => gotAtMs > this.#resetAtMs)) this.#busy = []
    this.#busy = this.#busy.filter(({ fetcher, hasGotRecords, gotAtMs }) => {
      const isInHandler = hasGotRecords && fetcher.answeredAtMs === gotAtMs && !fetcher.openFetches
      return !fetcher.caller.closed && (isInHandler || nowMs - gotAtMs < HANDLER_MS)
    })
    const [busy] = this.#busy
    const [written] = topicData.map((it) => topicOf(context.broker, it.name, it.topicId)?.name)
    // The test's own producer writes to what the application reads.
    if (!busy || !written || this.#busy.some(({ topic }) => topic === written)) return
    this.#busy = []
    this.#tell(
      `${clientText(context.clientId)} has written to ${written} after a reset that came while ${clientText(busy.fetcher.clientId)} had records of ${busy.topic}. The record may belong to the test before.`,
    )
  }

  readonly #fetch: Watch<'Fetch'> = (context, request) => {
    const deleted = this.#deleted.get(context.caller)
    if (!deleted?.size) return
    const { nowMs } = this.#known
    const asked = new Set(askedIn(context, request).map(({ topic }) => topic))
    const client = clientText(context.clientId)
    for (const each of deleted) {
      const { fetcher, name, topic, topicId, offset, isOfGroup } = each.position
      const current = fetcher.positions.get(name)
      if (current !== each.position) {
        deleted.delete(each)
        if (current !== undefined && !isOfGroup) this.#expectValidOffset(current)
        const isKept = !isOfGroup && offset > 0 && current?.firstOffset === offset
        if (!isKept || !this.#known.writes.has(topic)) continue
        this.#tell(
          `${client} has kept its offset ${offset} in ${name} through a reset, and skips the records before it.`,
        )
      } else if (asked.has(topicId) && topicOf(context.broker, topic) !== undefined) {
        each.refusedAtMs ??= nowMs
        if (nowMs - each.refusedAtMs < RECOVERY_MS) continue
        this.#tell(
          `${client} reads nothing of ${topic}, since it keeps the topic id from before a reset, as franz-go does.`,
        )
      }
    }
  }

  #expectValidOffset(position: FetchPosition): void {
    const { fetcher, name, offset } = position
    const isValid = (it: FetchPosition) => it.firstOffset !== undefined
    const isLater = (it: FetchPosition) =>
      it.fetcher.clientId === fetcher.clientId &&
      it.name === name &&
      it.askedAtMs > position.askedAtMs
    if (isValid(position)) return
    this.#known.clock.after(RECOVERY_MS, () => {
      if ([position, ...this.#known.allPositions.filter(isLater)].some(isValid)) return
      this.#tell(
        `${clientText(fetcher.clientId)} has stopped reading ${name}, since a reset has removed its offset ${offset}.`,
      )
    })
  }

  #tell(harm: string): void {
    const text = `${harm} ${REMEDY}`
    const { harmsOfReset } = this.#known
    if (!harmsOfReset.has(text)) warn(text)
    keepNewest(harmsOfReset.add(text), MAX_KNOWN)
  }
}
