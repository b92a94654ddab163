import { errorText } from '../../../base/error-text.ts'
import { loggable } from '../../../base/loggable.ts'
import { pause } from '../../../env/pause.ts'
import { Refusal } from '../model/sessions.ts'
import { laterOf } from '../routing/positions.ts'
import { originOf } from '../routing/records.ts'
import type { StoreContext } from './context.ts'
import { LEASE_MS } from './lease.ts'
import {
  clientIdOf,
  expiresAtMs,
  type Holder,
  messageOfWill,
  type SessionRecord,
  type StoredWill,
  willAtMs,
} from './session-record.ts'

/** A session without a connection, and the offset of its last record. */
export interface DisconnectedSession {
  readonly record: SessionRecord | undefined
  readonly offset: number
}

/** Sends the wills of sessions whose connection has ended, and stores or deletes the sessions. */
export class DisconnectedSessions {
  readonly #context: StoreContext

  constructor(context: StoreContext) {
    this.#context = context
  }

  /**
   * Takes over a stored session whose connection is gone. Searches the log for its last QoS 2
   * messages, and sends its will if that is due or the session `isEnding`. The caller stores the
   * result. Resolves to undefined if another node was faster.
   */
  async settle(name: string, isEnding: boolean): Promise<DisconnectedSession | undefined> {
    const { table, nodes } = this.#context
    let offset: number | undefined = table.offsetOf(name)
    const stored = table.recordOf(name)
    if (stored === undefined) return { record: undefined, offset }
    const record = this.#ended(stored, offset)
    const needsSearch = !isEnding && record.inbound?.searchFrom !== undefined
    if (!needsSearch && !this.#isWillDue(record, isEnding)) return { record, offset }
    // This node becomes the holder, so that no other node does the same work.
    const held = { ...record, holder: { run: nodes.run, connection: 0 } }
    offset = await table.replace(name, offset, held, false)
    if (offset === undefined) return undefined
    const searched = needsSearch ? await this.#withReceipts(record, stored.holder) : record
    return { record: await this.#withoutWill(name, searched, isEnding), offset }
  }

  /** Stores a session of this node as having no connection, or deletes it if it has expired. */
  async storeDisconnected(name: string, offset: number, held: SessionRecord): Promise<void> {
    const { logger, nodes } = this.#context
    const record = { ...held, holder: undefined }
    const rest = await this.#withoutWill(name, record, false).catch((error: unknown) => {
      logger.debug({ error: errorText(error) }, 'a will of MQTT cannot be stored yet')
      return { ...record, will: record.will && this.#late(record.will, nodes.run, offset) }
    })
    await this.store(name, { record: rest, offset }, true)
  }

  /** Stores the session, or deletes it if it has expired. False means another node was faster. */
  async store(
    name: string,
    { record, offset }: DisconnectedSession,
    keepsTrying: boolean,
  ): Promise<boolean> {
    const isOver = record === undefined || (this.hasExpired(record) && record.will === undefined)
    const kept = isOver ? undefined : record
    return (await this.#context.table.replace(name, offset, kept, keepsTrying)) !== undefined
  }

  hasExpired(record: SessionRecord): boolean {
    return this.#context.clock.now() >= expiresAtMs(record)
  }

  #ended(record: SessionRecord, offset: number): SessionRecord {
    const { holder, endedMs = this.#context.clock.now() } = record
    let { outbound, will } = record
    if (will !== undefined && holder !== undefined && holder.connection > 0) {
      will = this.#late(will, holder.run, offset)
    }
    if (holder !== undefined && outbound?.keepsUp) {
      const progress = this.#context.nodes.progressOf(holder.run) ?? []
      const known = progress.filter(({ topic }) =>
        outbound?.positions?.some((each) => each.topic === topic),
      )
      outbound = {
        ...outbound,
        keepsUp: false,
        positions: laterOf(outbound.positions ?? [], known),
      }
    }
    return { ...record, holder: undefined, endedMs, will, outbound }
  }

  /** Notes in a will when its gateway last ran. `offset` is its last record of this session. */
  #late(will: StoredWill, run: string, offset: number): StoredWill {
    const last = Math.max(offset, this.#context.nodes.lastOffsetOf(run))
    return { ...will, lastAlive: { run, offset: last } }
  }

  #isWillDue(record: SessionRecord, isEnding: boolean): boolean {
    return record.will !== undefined && (isEnding || this.#context.clock.now() >= willAtMs(record))
  }

  async #withReceipts(record: SessionRecord, last: Holder | undefined): Promise<SessionRecord> {
    const { nodes, receipts, machineClock } = this.#context
    if (record.inbound === undefined) return record
    const mayGoOn = last !== undefined && last.run !== nodes.run && !nodes.hasEnded(last.run)
    if (mayGoOn) await pause(machineClock, LEASE_MS)
    return { ...record, inbound: await receipts.complete(record.id, record.inbound) }
  }

  async #withoutWill(name: string, record: SessionRecord, isEnding: boolean) {
    if (record.will === undefined || !this.#isWillDue(record, isEnding)) return record
    const { messageWriter, lease, logger, log, retained, retainedSearch } = this.#context
    const message = messageOfWill(record.will)
    const { lastAlive } = record.will
    let origin = originOf(clientIdOf(name))
    if (lastAlive !== undefined && message.retain) {
      await retainedSearch.catchUp()
      // The search's progress is stored, or a node could retain an earlier record over the will.
      await retainedSearch.save()
      await log.catchUp()
      if (retained.isSetSince(message.topic, lastAlive, origin)) {
        const text = 'a late will of MQTT is dropped, since its topic retains a newer message'
        logger.info({ topic: loggable(message.topic) }, text)
        return { ...record, will: undefined }
      }
      origin = { willAfter: retained.version, ...origin }
    }
    await lease.confirm()
    const options = { isWanted: () => lease.holds(name) }
    const error = await new Promise<Error | undefined>((resolve) =>
      messageWriter.store(message, messageWriter.kafkaTopicOf(message), origin, options, resolve),
    )
    if (error instanceof Refusal) {
      logger.warn({ topic: message.topic, error: error.message }, 'a will of MQTT was refused')
    } else if (error !== undefined) throw error
    return { ...record, will: undefined }
  }
}
