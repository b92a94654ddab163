import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import type { Published } from '../../../client/publisher.ts'
import { isBacklogFull } from '../../../client/refused-records.ts'
import type { Clock } from '../../../env/env.ts'
import { isReserved } from '../model/filters.ts'
import { Reason } from '../model/reasons.ts'
import { type Access, type Message, Refusal } from '../model/sessions.ts'
import { type Origin, RecordMessage, recordOf } from '../routing/records.ts'
import type { Routes } from '../routing/routes.ts'
import type { Write, Writer } from '../routing/writer.ts'
import { NO_ROOM, type Retained } from './retained.ts'

/** Gets undefined after a success, and a `Refusal` if the message will never be stored. */
export type Stored = (error: Error | undefined) => void

export interface StoreOptions extends Pick<Write, 'isWanted'> {
  /** Awaited between storing the record and retaining it. A rejection fails the message. */
  readonly beforeRetaining?: (() => Promise<void>) | undefined
}

/** These errors are made once, since making an error takes longer than storing a message. */
const NOT_AUTHORIZED = new Refusal(Reason.notAuthorized, 'not authorized for this topic')
const NOT_UTF8 = new Refusal(
  Reason.payloadFormatInvalid,
  'the payload is marked as UTF-8, but is not',
)

/** Returns why the client may not publish the message, or else charges its quota. */
export function refusalOf(
  access: Access,
  message: Message,
  kafkaTopic: string,
): Refusal | undefined {
  if (isReserved(message.topic)) return NOT_AUTHORIZED
  const reason = access.refusalToPublish(message, kafkaTopic)
  if (reason === Reason.success) return undefined
  return reason === Reason.payloadFormatInvalid ? NOT_UTF8 : NOT_AUTHORIZED
}

/** Stores messages in the log, and then in the state topic if they are to be retained. */
export class MessageWriter {
  count = 0
  readonly #routes: Routes
  readonly #writer: Writer
  readonly #retained: Retained
  readonly #clock: Clock

  constructor(routes: Routes, writer: Writer, retained: Retained, clock: Clock) {
    this.#routes = routes
    this.#writer = writer
    this.#retained = retained
    this.#clock = clock
  }

  kafkaTopicOf(message: Message): string {
    return message.record?.kafkaTopic ?? this.#routes.kafkaTopicOf(message.topic)
  }

  store(
    message: Message,
    kafkaTopic: string,
    origin: Origin,
    { isWanted, beforeRetaining }: StoreOptions,
    stored: Stored,
  ): void {
    const isRouted = this.#routes.kafkaTopics.includes(kafkaTopic)
    const record = recordOf(message, isRouted ? origin : undefined)
    const { key, value, headers } = record
    const timestampMs = this.#clock.now()
    const retains = message.retain && isRouted
    const free = retains ? this.#retained.reserve(message.topic, record) : undefined
    if (retains && free === undefined) {
      stored(new Refusal(Reason.quotaExceeded, NO_ROOM))
      return
    }
    const done = (outcome: Published) => {
      if (outcome instanceof Error) {
        free?.()
        stored(asRefusal(outcome))
        return
      }
      this.count++
      if (free === undefined) stored(undefined)
      else {
        const copy = new RecordMessage({ timestampMs, key, value, headers, ...outcome })
        const put = () =>
          copy.isLateWill ? this.#retained.putLateWill(copy) : this.#retained.put(copy)
        const retaining = beforeRetaining?.().then(put) ?? put()
        retaining.finally(free).then(() => stored(undefined), stored)
      }
    }
    this.#writer.write(kafkaTopic, { key, value, headers, timestampMs, isWanted, done })
  }
}

function asRefusal(error: Error): Error {
  if (!(error instanceof BrokerError)) return error
  const { code, message } = error
  if (isBacklogFull(error)) return new Refusal(Reason.quotaExceeded, message)
  if (error.isRetriable) return error
  const isInvalid = code === ErrorCode.INVALID_RECORD
  return new Refusal(
    isInvalid ? Reason.payloadFormatInvalid : Reason.implementationSpecificError,
    message,
  )
}
