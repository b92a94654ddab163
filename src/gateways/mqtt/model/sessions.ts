import type { Metric } from '../../../services/service.ts'

export type QoS = 0 | 1 | 2

export type UserProperty = readonly [name: string, value: string]

export interface Header {
  readonly key: string
  readonly value: Buffer | null
}

/** An application message. Its buffers must not change afterwards. */
export interface Message {
  /** A valid topic name, never an alias. */
  readonly topic: string
  readonly payload: Buffer
  readonly qos: QoS
  readonly retain: boolean
  /** The Payload Format Indicator; undefined if it is absent. */
  readonly payloadFormat?: 0 | 1 | undefined
  /** The interval as it was published. `Delivery` has what is left of it. */
  readonly expirySeconds?: number | undefined
  readonly contentType?: string | undefined
  readonly responseTopic?: string | undefined
  readonly correlationData?: Buffer | undefined
  readonly userProperties?: readonly UserProperty[] | undefined
  /** For conventions on top of MQTT that shape the record themselves. */
  readonly record?: RecordShape | undefined
}

/** A record that is not made by the rules of the gateway. */
export interface RecordShape {
  /** It is created if need be. Only the records of routed topics reach subscribers. */
  readonly kafkaTopic: string
  /** In a routed topic, the header `mqtt.topic` then has the MQTT topic. */
  readonly key: Buffer | null
  /** They follow the user properties. */
  readonly headers: readonly Header[]
}

/** A PUBLISH for one client. Its fields win over those of the message. */
export interface Delivery {
  readonly message: Message
  readonly qos: QoS
  readonly retain: boolean
  readonly dup: boolean
  /** 0 with QoS 0. */
  readonly packetId: number
  readonly subscriptionIds: readonly number[]
  readonly expirySeconds: number | undefined
}

export interface Subscription {
  /** A valid filter as the client gave it, also `$share/GROUP/FILTER`. */
  readonly filter: string
  readonly qos: QoS
  readonly noLocal: boolean
  readonly retainAsPublished: boolean
  readonly retainHandling: 0 | 1 | 2
  readonly id?: number | undefined
}

export interface Will {
  readonly message: Message
  readonly delaySeconds: number
}

/** What the client may do. It is asked for each message, so it must be quick. */
export interface Access {
  /** Returns 0 and charges the quota, or returns why the message or will is refused. */
  refusalToPublish(message: Message, kafkaTopic: string): number
  /** A message that it may not receive is skipped. */
  mayReceive(topic: string, kafkaTopic: string): boolean
  /** Charges a delivery and returns 0, or returns after how many milliseconds to ask again. */
  delayOfDelivery(sizeBytes: number): number
}

/** The connection, as its session sees it. No method may throw, or call the session at once. */
export interface Link {
  /** Once it was false, the session sends no PUBLISH until `Session.drained`. */
  readonly canTakeMore: boolean
  /** Returns false, and sends nothing, if the packet is too large for the client. */
  publish(delivery: Delivery): boolean
  /** Sends PUBREL. */
  release(packetId: number): void
  /** The session has ended by itself, and has seen to the will. `Session.end` does nothing then. */
  disconnect(reason: number, text: string): void
}

/** The Session Expiry Interval of a session that never expires. */
export const FOR_EVER = 0xffff_ffff

export interface OpenRequest {
  /** The principal; empty for anonymous clients. Each has client ids of its own. */
  readonly owner: string
  /** Not empty: the connection assigns one. */
  readonly clientId: string
  readonly cleanStart: boolean
  /** For 3.1.1: 0 with a clean session, else `FOR_EVER`. */
  readonly expirySeconds: number
  /** How many deliveries of QoS 1 and 2 may be unacknowledged; 65,535 if the client sets none. */
  readonly receiveMaximum: number
  readonly will?: Will | undefined
  readonly access: Access
}

/** Why a session cannot be opened, with the reason for CONNACK. */
export class Refusal extends Error {
  override readonly name = 'Refusal'
  readonly reason: number

  constructor(reason: number, text: string) {
    super(text)
    this.reason = reason
  }
}

/** `text` explains a reason from 0x80 on. */
export type Done = (reason: number, text?: string) => void

/**
 * A session while one connection has it. Calls take effect in their order, and need not wait for
 * each other. The callbacks of `publish` come in the order of the calls, and so do those of
 * `release`. A callback may come before its call returns; none comes after the end. If it is not
 * known whether something was stored, the link is disconnected, and the client sends it again.
 */
export interface Session {
  readonly isPresent: boolean
  /** Less than the client asked for if there is a limit. */
  readonly expirySeconds: number
  /** CONNACK is sent: deliveries may begin. */
  start(): void
  /**
   * Calls `done` when all in-sync replicas have the record, also with QoS 0: time for PUBACK or
   * PUBREC. A repeated packet id of QoS 2 succeeds without a record. The caller limits how many
   * calls and bytes are waiting.
   */
  publish(message: Message, packetId: number, done: Done): void
  /** Handles the client's PUBREL, and calls `done` when PUBCOMP may be sent. */
  release(packetId: number, done: Done): void
  /** `done` gets the granted QoS or a reason for each, before any message for them is sent. */
  subscribe(subscriptions: readonly Subscription[], done: (reasons: number[]) => void): void
  unsubscribe(filters: readonly string[], done: (reasons: number[]) => void): void
  /** The client's PUBACK. Here and with PUBCOMP, a packet id that is not in flight is ignored. */
  acknowledged(packetId: number): void
  /** The client's PUBREC. `Link.release` follows, unless the reason is 0x80 or more. */
  received(packetId: number, reason: number): void
  /** The client's PUBCOMP. */
  completed(packetId: number): void
  /** The link can take more again. */
  drained(): void
  /** The connection is gone. Its calls so far still take effect, ahead of the will. */
  end(how: { readonly withWill: boolean; readonly expirySeconds?: number | undefined }): void
}

/** The sessions of all clients. `store/sessions.ts` implements it. */
export interface Sessions {
  /**
   * Ends the connection that has the client id, on any node. Rejects with `Refusal`. The caller
   * must `end` the session, even if its connection has closed meanwhile.
   */
  open(request: OpenRequest, link: Link): Promise<Session>
  /** The routed topics that may have messages for a filter, which may be a shared one. */
  kafkaTopicsOf(filter: string): readonly string[]
  /** All data was replaced: disconnects every link, without wills. */
  restored(): void
  metrics(): readonly Metric[]
  /** Call it after the sessions have ended. It waits until their state and wills are stored. */
  close(): Promise<void>
}
