import { ErrorCode } from '#protocol'
import { errorText } from '../../../base/error-text.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import { isRetriable, type KafkaClient } from '../../../client/kafka-client.ts'
import { Publisher, type RecordToPublish, UnknownOutcome } from '../../../client/publisher.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { ConflictError } from '../../../client/refused-records.ts'
import { deleteTopics } from '../../../client/topics.ts'
import { type Env, NetworkError } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { expectedOffsetHeader, NO_RECORD } from '../../../records/expected-offset.ts'
import { ensureStateTopic } from '../../../services/state/topics.ts'
import { Follower } from '../routing/follower.ts'
import { freshly } from '../routing/freshly.ts'
import { type Partition, Partitions } from '../routing/partitions.ts'
import { type Kind, STATE_TOPIC } from './topic.ts'

const PAUSE_MS = 250

/** The last record of a key. */
export interface Stored {
  readonly offset: number
  readonly text: string | undefined
}

export const NOT_STORED: Stored = { offset: NO_RECORD, text: undefined }

/** Gets the key without its kind. */
export type Apply = (name: string, record: ReceivedRecord) => void

export interface Replacement {
  readonly kind: Kind
  readonly name: string
  readonly expectedOffset: number
  /** Undefined deletes the key. */
  readonly text: string | undefined
  /** What this node has read of the key by now. */
  readonly current: () => Stored
  /** Whether to try until it is known what came of it. */
  readonly isPatient: boolean
}

/**
 * The state topic, which every node follows. Nodes need no transaction to agree on a key: the
 * broker stores a record only if the key's last one is that which the writer has seen.
 */
export class StateLog {
  /** Applies all that was stored before the call. */
  readonly catchUp = freshly(() => this.#catchUp())
  readonly #client: KafkaClient
  readonly #env: Pick<Env, 'clock' | 'logger'>
  readonly #publisher: Publisher
  readonly #partitions: Partitions
  readonly #follower: Follower
  readonly #appliers = new Map<string, Apply>()
  /** In the order of their offsets, as the publisher answers. */
  readonly #waiting: { readonly offset: number; readonly resolve: () => void }[] = []
  #followed: Partition | undefined
  #isClosed = false

  constructor(client: KafkaClient, env: Pick<Env, 'clock' | 'logger'>, onDeleted: () => void) {
    this.#client = client
    this.#env = env
    this.#publisher = new Publisher(client, undefined, { looksUpWhenIdle: false })
    const partitions = new Partitions(client, [STATE_TOPIC])
    this.#partitions = partitions
    this.#follower = new Follower(client, partitions, env.logger, (record) => this.#apply(record))
    partitions.onChange = () => {
      if (this.#isClosed || this.#followed === undefined) return
      if (this.#followed.isGone) onDeleted()
      else this.#follower.start()
    }
  }

  on(kind: Kind, apply: Apply): void {
    this.#appliers.set(kind, apply)
  }

  /** For `catch`, where the work is repeated later or the gateway has closed. */
  readonly noted = (error: unknown): undefined => {
    this.#env.logger.debug({ error: errorText(error) }, 'work on the state of MQTT has failed')
    return undefined
  }

  async exists(): Promise<boolean> {
    await this.#partitions.refresh()
    return this.#partitions.all.length > 0
  }

  /** Creates the topic if need be, and follows it. */
  async open(): Promise<void> {
    if (this.#followed !== undefined) return
    await this.#ensureTopic()
    if (this.#partitions.all.length > 1) {
      await this.#deleteIfEmpty()
      await this.#ensureTopic()
    }
    if (this.#isClosed) throw closed()
    this.#followed = this.#partitions.all[0]
    this.#follower.start()
  }

  /** Stores a record whatever its key has, and resolves to its offset. */
  async append(kind: Kind, name: string, record: Omit<RecordToPublish, 'key'>): Promise<number> {
    const key = Buffer.from(`${kind}/${name}`)
    const options = { mayCreate: () => false, timestampMs: this.#env.clock.now() }
    const [outcome] = await this.#publisher.publish(STATE_TOPIC, [{ key, ...record }], options)
    if (outcome instanceof Error) throw outcome
    return outcome?.offset ?? NO_RECORD
  }

  /**
   * Resolves to the offset that the key has now, or to undefined if another node has written it
   * first. Either way this node has applied the result.
   */
  async replace(change: Replacement): Promise<number | undefined> {
    const { kind, name, expectedOffset, text, current, isPatient } = change
    const value = text === undefined ? null : Buffer.from(text)
    const headers = [expectedOffsetHeader(expectedOffset)]
    for (let mayBeStored = false; ; ) {
      try {
        const offset = await this.append(kind, name, { value, headers }).catch((error: unknown) => {
          if (isConflict(error)) return undefined
          throw error
        })
        if (offset !== undefined) {
          await this.#reach(offset)
          return text === undefined ? NO_RECORD : offset
        }
        await this.catchUp()
        // The conflict may be with an attempt whose answer was lost.
        return mayBeStored && current().text === text ? current().offset : undefined
      } catch (error) {
        if (!isPatient || this.#isClosed) throw error
        mayBeStored ||= error instanceof UnknownOutcome
        const level = isPassing(error) ? 'debug' : 'warn'
        this.#env.logger[level](
          { error: errorText(error) },
          'the state of MQTT cannot be stored yet',
        )
        await pause(this.#client.world.clock, level === 'warn' ? 20 * PAUSE_MS : PAUSE_MS)
      }
    }
  }

  close(): void {
    this.#isClosed = true
    this.#follower.stop()
    this.#publisher.close()
    for (const { resolve } of this.#waiting.splice(0)) resolve()
  }

  async #ensureTopic(): Promise<void> {
    await ensureStateTopic(this.#client, STATE_TOPIC)
    await this.#partitions.untilKnown(STATE_TOPIC)
  }

  /** Whoever reads the topic before the first client has come may create it, with more partitions. */
  async #deleteIfEmpty(): Promise<void> {
    const [stored] = await this.#partitions.ends()
    if (stored?.offsets.some((offset) => offset > 0)) {
      throw new Error(`${STATE_TOPIC} must have one partition, and has records in more`)
    }
    await deleteTopics(this.#client, [STATE_TOPIC])
    await this.#client.withRetries(async () => {
      await this.#partitions.refresh()
      const isThere = this.#partitions.all[0]?.topicId === stored?.id
      if (isThere) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE)
    })
  }

  async #reach(offset: number): Promise<void> {
    // The answer to a retry may lack the offset.
    if (offset < 0) throw new UnknownOutcome(new Error('its offset is not known'))
    if (!this.#isClosed && (this.#partitions.all[0]?.position ?? 0) <= offset) {
      await new Promise<void>((resolve) => {
        const at = this.#waiting.findLastIndex((each) => each.offset < offset)
        this.#waiting.splice(at + 1, 0, { offset, resolve })
      })
    }
    if (this.#isClosed) throw closed()
  }

  async #catchUp(): Promise<void> {
    const ends = await this.#partitions.ends()
    const positionNow = () => this.#partitions.all[0]?.position
    for (let before = positionNow(); ; before = positionNow()) {
      if (this.#isClosed) throw closed()
      if (await this.#follower.reach(ends, this.#client.settings.timeoutMs)) return
      if (positionNow() === before) {
        throw new BrokerError(ErrorCode.REQUEST_TIMED_OUT, `${STATE_TOPIC} cannot be read`)
      }
    }
  }

  #apply(record: ReceivedRecord): boolean {
    const key = record.key?.toString() ?? ''
    if (key[1] === '/') this.#appliers.get(key.charAt(0))?.(key.slice(2), record)
    while ((this.#waiting[0]?.offset ?? Infinity) <= record.offset) this.#waiting.shift()?.resolve()
    return false
  }
}

function closed(): Error {
  return new NetworkError('ECANCELED', 'the gateway is closed')
}

function isConflict(error: unknown): boolean {
  return error instanceof ConflictError
}

/** Whether the same may succeed later, or has succeeded unnoticed. */
export function isPassing(error: unknown): boolean {
  if (error instanceof UnknownOutcome || error instanceof NetworkError) return true
  return error instanceof Error && isRetriable(error)
}
