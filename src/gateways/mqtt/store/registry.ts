import { within } from '../../../env/pause.ts'
import { Reason } from '../model/reasons.ts'
import { type Link, type OpenRequest, Refusal } from '../model/sessions.ts'
import type { StoreContext } from './context.ts'
import { DisconnectedSessions } from './disconnected-sessions.ts'
import { type Claim, LiveSession, type SessionOwner, TAKEN_OVER } from './live-session.ts'
import { type Queues, SessionExpiry } from './session-expiry.ts'
import { type Holder, type SessionRecord, sessionName, storedWill } from './session-record.ts'
import type { SessionRow } from './session-table.ts'
import { decode, Kind } from './topic.ts'

/** How often a connection tries to claim a client id that other nodes claim too. */
const ATTEMPTS = 10
/** How long a connection waits for a node that seems to run but keeps the session. */
const HANDOVER_MS = 3_000
/** The wait for a node that may be storing a QoS 2 message. It outlasts that node's retries. */
const LONG_HANDOVER_MS = 20_000
const LOOK_MS = 250
/** A client that has waited so long for its turn is likely to have connected elsewhere. */
const STALE_MS = 20_000

interface HandoverRequest extends Holder {
  readonly name: string
}

/** Gives each client id to one connection in the cluster. */
export class Registry implements SessionOwner, Queues {
  readonly live = new Map<string, LiveSession>()
  readonly expiry: SessionExpiry
  readonly #context: StoreContext
  readonly #disconnected: DisconnectedSessions
  readonly #queues = new Map<string, Promise<void>>()
  readonly #endings = new Map<string, Promise<void>>()
  readonly #watched = new Set<LiveSession>()
  /** The callbacks of connections that wait for a session to change, by the session's name. */
  readonly #waiting = new Map<string, () => void>()
  #connections = 0

  constructor(context: StoreContext) {
    this.#context = context
    this.#disconnected = new DisconnectedSessions(context)
    this.expiry = new SessionExpiry(context, this.#disconnected, this)
    context.table.onChange = (name, row) => this.#changed(name, row)
    context.log.on(Kind.handover, (_, { value }) => {
      const request = decode<HandoverRequest>(value?.toString())
      if (request?.run === context.nodes.run) this.#giveUp(request)
    })
  }

  open(request: OpenRequest, link: Link): Promise<LiveSession> {
    const name = sessionName(request.owner, request.clientId)
    const { machineClock } = this.#context
    const staleMs = machineClock.monotonicMs() + STALE_MS
    const checkAge = () => {
      if (machineClock.monotonicMs() < staleMs) return
      throw new Refusal(Reason.serverUnavailable, 'the session could not be stored in time')
    }
    return new Promise((resolve, reject) => {
      const open = async () => {
        try {
          checkAge()
          this.live.get(name)?.disconnect(Reason.sessionTakenOver, TAKEN_OVER)
          await this.#endings.get(name)
          checkAge()
          const claim = await this.#claim(name, request)
          const session = new LiveSession(this.#context, this, request, link, claim)
          this.live.set(name, session)
          resolve(session)
        } catch (error) {
          reject(error)
        }
      }
      this.enqueue(name, open)
    })
  }

  /** Resolves when no work is under way. */
  async idle(): Promise<void> {
    while (this.#queues.size > 0) await Promise.all(this.#queues.values())
  }

  tick(): void {
    for (const session of this.#watched) if (!session.tick()) this.#watched.delete(session)
  }

  get isWatching(): boolean {
    return this.#watched.size > 0
  }

  watch(session: LiveSession): void {
    this.#watched.add(session)
  }

  ended(session: LiveSession, finish: () => Promise<void>): void {
    this.live.delete(session.name)
    this.#watched.delete(session)
    // The ending starts outside the queue, whose head may be a connection that waits for it.
    const ending = finish().finally(() => this.#endings.delete(session.name))
    this.#endings.set(session.name, ending)
    this.enqueue(session.name, () => ending)
  }

  storeDisconnected(name: string, offset: number, record: SessionRecord): Promise<void> {
    // Storing fails only after the gateway has closed. Other nodes then treat it as a crash.
    return this.#disconnected
      .storeDisconnected(name, offset, record)
      .catch(this.#context.log.logFailure)
  }

  isBusy(name: string): boolean {
    return this.live.has(name) || this.#queues.has(name)
  }

  enqueue(name: string, work: () => Promise<void>): void {
    const queue: Promise<void> = (this.#queues.get(name) ?? Promise.resolve())
      .then(work)
      .finally(() => {
        if (this.#queues.get(name) !== queue) return
        this.#queues.delete(name)
        this.expiry.consider(name)
      })
    this.#queues.set(name, queue)
  }

  #changed(name: string, row: SessionRow | undefined): void {
    const session = this.live.get(name)
    if (session !== undefined && !this.#isHeldBy(row, session.connection)) session.fence()
    this.#waiting.get(name)?.()
    this.expiry.consider(name)
  }

  #isHeldBy(row: SessionRow | undefined, connection: number): boolean {
    return row?.holder?.run === this.#context.nodes.run && row.holder.connection === connection
  }

  #giveUp({ name, connection }: HandoverRequest): void {
    this.enqueue(name, async () => {
      const session = this.live.get(name)
      if (session?.connection === connection)
        session.disconnect(Reason.sessionTakenOver, TAKEN_OVER)
    })
  }

  async #claim(name: string, request: OpenRequest): Promise<Claim> {
    const { table, nodes, feed, limits, log } = this.#context
    const holder = { run: nodes.run, connection: ++this.#connections }
    const expirySeconds = Math.min(request.expirySeconds, limits.maxExpirySeconds)
    const will = request.will && storedWill(request.will)
    const isLarge = expirySeconds > 0 || will !== undefined
    const isFull = table.sizeBytes >= limits.maxBytes('ottla.mqtt.sessions.max.bytes')
    if (isLarge && isFull && !table.ownRecordOf(name)?.expirySeconds) {
      const text = 'there is no room for more sessions (ottla.mqtt.sessions.max.bytes)'
      throw new Refusal(Reason.quotaExceeded, text)
    }
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      if (!(await this.#awaitHandover(name))) continue
      const disconnected = await this.#disconnected.settle(name, request.cleanStart)
      if (disconnected === undefined) continue
      const { record: old } = disconnected
      const kept =
        request.cleanStart || !old || this.#disconnected.hasExpired(old) ? undefined : old
      const { inbound, outbound } = kept ?? {}
      const id = kept?.id ?? `${nodes.run}-${holder.connection}`
      const record = { id, holder, expirySeconds, will, inbound, outbound }
      const hasWork = outbound?.subscriptions.length || outbound?.flights.length
      if (hasWork) await feed.open()
      const stored = expirySeconds > 0 ? record : { id, holder, expirySeconds, will }
      const offset = await table.replace(name, disconnected.offset, stored, false)
      if (offset === undefined) continue
      // The ends are read again: all that was published until now came while the client was away.
      const ends = hasWork ? await feed.open() : undefined
      if (table.offsetOf(name) === offset) {
        return { name, record, offset, ends, isPresent: kept !== undefined }
      }
      await log.catchUp()
    }
    throw new Refusal(Reason.serverBusy, 'other connections claim the same client id')
  }

  /**
   * Asks the node that has the session to store its full state, and waits for that. Resolves to
   * false if yet another connection has taken the session meanwhile.
   */
  async #awaitHandover(name: string): Promise<boolean> {
    const { table, nodes, machineClock } = this.#context
    const holderNow = () => {
      const holder = table.rows.get(name)?.holder
      return holder && holder.run !== nodes.run && !nodes.isGone(holder.run) ? holder : undefined
    }
    const holder = holderNow()
    const record = holder && table.ownRecordOf(name)
    // A clean session without a will has nothing that must be stored.
    if (!holder || (record?.expirySeconds === 0 && record.will === undefined)) return true
    await nodes.write(Kind.handover, { name, ...holder })
    const startMs = machineClock.monotonicMs()
    for (let now = holderNow(); now !== undefined; now = holderNow()) {
      if (now.run !== holder.run || now.connection !== holder.connection) return false
      const isWriting = table.ownRecordOf(name)?.inbound?.searchFrom !== undefined
      if (machineClock.monotonicMs() - startMs > (isWriting ? LONG_HANDOVER_MS : HANDOVER_MS)) break
      const changed = new Promise<void>((resolve) => this.#waiting.set(name, resolve))
      await within(machineClock, LOOK_MS, changed, () => undefined)
      this.#waiting.delete(name)
    }
    return true
  }
}
