import { NetworkError } from '../../../env/env.ts'
import { Reason } from '../model/reasons.ts'
import { type Done, type Message, Refusal } from '../model/sessions.ts'
import type { Positions } from '../routing/positions.ts'
import type { ConnectedSession } from './context.ts'
import type { Lease } from './lease.ts'
import { refusalOf } from './message-writer.ts'
import { receiptOf } from './receipts.ts'
import type { InboundRecord } from './session-record.ts'

/** A PUBLISH or a PUBREL that waits for its record, or for those before it. */
interface Step {
  readonly kind: 'publish' | 'repeat' | 'release'
  /** The packet id with QoS 2, else 0. */
  readonly packetId: number
  readonly done: Done
  /** The ends of the log at some time before the step's record was stored. */
  readonly searchFrom: Positions | undefined
  isOver: boolean
  error: Error | undefined
  next: Step | undefined
}

/** After so many checkpoints without QoS 2, a crash needs no search for the session's records. */
const QUIET_ROUNDS = 2

/** Stores the messages that a client publishes, and acknowledges them in order. */
export class Inbound {
  readonly #session: ConnectedSession
  /** The packet ids of QoS 2 that are in use, as of the last packet. */
  #inUse: Set<number> | undefined
  /** The packet ids of QoS 2 that are in use, as of the last answer. */
  #unreleased: Set<number> | undefined
  #answeredNumber: number
  #nextNumber: number
  #searchFrom: Positions | undefined
  #quietRounds = 0
  #first: Step | undefined
  #last: Step | undefined
  /** How many PUBLISH and PUBREL packets are still in progress. */
  #open = 0
  #isInDoubt = false
  #whenIdle: (() => void)[] | undefined

  constructor(session: ConnectedSession, stored: InboundRecord | undefined) {
    this.#session = session
    this.#answeredNumber = stored?.nextNumber ?? 0
    this.#nextNumber = this.#answeredNumber
    if (!stored?.unreleased.length) return
    this.#inUse = new Set(stored.unreleased)
    this.#unreleased = new Set(stored.unreleased)
  }

  get isIdle(): boolean {
    return this.#open === 0
  }

  /** True if `prepare` must be awaited before this message is published. */
  needsPreparation({ qos }: Message): boolean {
    return qos === 2 && this.#session.isPersistent && this.#searchFrom === undefined
  }

  /** Stores from where the log must be searched for the session's records if this node crashes. */
  async prepare(): Promise<void> {
    const { receipts } = this.#session.context
    this.#searchFrom = receipts.recentEnds ?? (await receipts.ends())
    this.#quietRounds = 0
    await new Promise<void>((resolve) => this.#session.save(resolve))
  }

  /** Called at a checkpoint. Returns whether it should be called at the next one too. */
  tick(): boolean {
    if (this.#searchFrom === undefined) return false
    if (this.#first !== undefined || ++this.#quietRounds < QUIET_ROUNDS) return true
    this.#searchFrom = undefined
    this.#session.touch()
    return false
  }

  publish(message: Message, packetId: number, done: Done): void {
    const session = this.#session
    const id = message.qos === 2 ? packetId : 0
    if (id !== 0 && this.#inUse?.has(id)) {
      this.#settle(this.#add('repeat', id, done), undefined)
      return
    }
    let { origin } = session
    if (id !== 0) {
      this.#inUse ??= new Set()
      this.#inUse.add(id)
      const receipt = receiptOf(session.id, this.#nextNumber++, id)
      if (session.isPersistent) {
        origin = { clientId: origin.clientId, receipt }
        this.#searchFrom = session.context.receipts.recentEnds ?? this.#searchFrom
        this.#quietRounds = 0
      }
    }
    const step = this.#add('publish', id, done)
    const { messageWriter, lease } = session.context
    const kafkaTopic = messageWriter.kafkaTopicOf(message)
    const refusal = refusalOf(session.access, message, kafkaTopic)
    if (refusal !== undefined) {
      this.#settle(step, refusal)
      return
    }
    // The client may repeat this message on another node, and a late write here must not win.
    const isRepeatedRetain = message.retain && message.qos > 0 && session.isPersistent
    const needsLease = origin.receipt !== undefined || isRepeatedRetain
    if (needsLease) lease.dependents++
    // No message is stored after one has failed: the client repeats both, and order must hold.
    const isWanted = () => !this.#isInDoubt && (!needsLease || lease.holds(session.name))
    const beforeRetaining = isRepeatedRetain ? () => confirmed(lease, isWanted) : undefined
    messageWriter.store(message, kafkaTopic, origin, { isWanted, beforeRetaining }, (error) => {
      if (needsLease) lease.dependents--
      this.#settle(step, error)
    })
  }

  release(packetId: number, done: Done): void {
    this.#inUse?.delete(packetId)
    this.#settle(this.#add('release', packetId, done), undefined)
  }

  /** Calls back when all messages of the client are stored, or have failed. */
  whenIdle(then: () => void): void {
    if (this.isIdle) then()
    else this.#whenIdle = [...(this.#whenIdle ?? []), then]
  }

  /** Returns the state to store. With `isLast`, the session will publish nothing more. */
  record(isLast: boolean): InboundRecord | undefined {
    if (this.#nextNumber === 0 && this.#searchFrom === undefined) return undefined
    let searchFrom = isLast && !this.#isInDoubt ? undefined : this.#searchFrom
    for (let step = this.#first; step !== undefined && searchFrom !== undefined; step = step.next) {
      if (step.kind !== 'publish' || step.packetId === 0) continue
      searchFrom = step.searchFrom
      break
    }
    return {
      unreleased: [...(this.#unreleased ?? [])],
      nextNumber: this.#answeredNumber,
      searchFrom,
    }
  }

  #add(kind: Step['kind'], packetId: number, done: Done): Step {
    const searchFrom = this.#searchFrom
    const step = {
      kind,
      packetId,
      done,
      searchFrom,
      isOver: false,
      error: undefined,
      next: undefined,
    }
    if (this.#last === undefined) this.#first = step
    else this.#last.next = step
    this.#last = step
    this.#open++
    return step
  }

  #settle(step: Step, error: Error | undefined): void {
    step.isOver = true
    step.error = error
    this.#open--
    if (error instanceof Refusal) this.#inUse?.delete(step.packetId)
    for (let first = this.#first; first?.isOver && !this.#isInDoubt; first = this.#first) {
      if (first.error !== undefined && !(first.error instanceof Refusal)) {
        // This step and all later ones stay unanswered, and the client sends them again.
        this.#isInDoubt = true
        this.#session.fail(first.error)
        break
      }
      this.#first = first.next
      if (first.next === undefined) this.#last = undefined
      this.#answer(first)
    }
    if (this.#open === 0) for (const then of this.#whenIdle?.splice(0) ?? []) then()
  }

  #answer({ kind, packetId, done, error }: Step): void {
    const session = this.#session
    if (kind === 'release') {
      // A resumed session may repeat a PUBREL whose PUBCOMP was lost. That is no error.
      const isKnown = this.#unreleased?.delete(packetId) === true || session.isPresent
      session.save(() => {
        if (session.isOpen) done(isKnown ? Reason.success : Reason.packetIdentifierNotFound)
      })
      return
    }
    if (kind === 'publish' && packetId !== 0) {
      this.#answeredNumber++
      this.#unreleased ??= new Set()
      if (error === undefined) this.#unreleased.add(packetId)
      session.touch()
    }
    if (!session.isOpen) return
    if (error instanceof Refusal) done(error.reason, error.message)
    else if (kind === 'repeat' && !this.#unreleased?.has(packetId)) done(Reason.unspecifiedError)
    else done(Reason.success)
  }
}

async function confirmed(lease: Lease, isWanted: () => boolean): Promise<void> {
  await lease.confirm()
  if (!isWanted()) throw new NetworkError('ECANCELED', 'the client sends the message again')
}
