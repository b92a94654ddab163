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
  /** The expiry interval as it was published. `Delivery` has what is left of it. */
  readonly expirySeconds?: number | undefined
  readonly contentType?: string | undefined
  readonly responseTopic?: string | undefined
  readonly correlationData?: Buffer | undefined
  readonly userProperties?: readonly UserProperty[] | undefined
  /** Set by a convention on top of MQTT, such as IoT Hub, that shapes the Kafka record itself. */
  readonly record?: RecordShape | undefined
}

/** The topic, key and headers of a record, in place of those that the gateway would choose. */
export interface RecordShape {
  /** The topic is created if need be. Only the records of routed topics reach subscribers. */
  readonly kafkaTopic: string
  /** The record's key. In a routed topic, the header `mqtt.topic` then has the MQTT topic. */
  readonly key: Buffer | null
  /** These headers follow those that are made from the user properties. */
  readonly headers: readonly Header[]
}

/** A PUBLISH for one client. Its fields win over those of the message. */
export interface Delivery {
  readonly message: Message
  readonly qos: QoS
  readonly retain: boolean
  readonly dup: boolean
  /** The packet id is 0 with QoS 0. */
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
  /** True if the client may receive messages of this topic. Others are skipped. */
  mayReceive(topic: string, kafkaTopic: string): boolean
  /** Charges a delivery and returns 0, or returns after how many milliseconds to ask again. */
  delayOfDelivery(sizeBytes: number): number
}

/** The connection, as its session sees it. No method may throw, or call the session at once. */
export interface Link {
  /** Once this was false, the session sends no PUBLISH until `Session.drained` is called. */
  readonly canTakeMore: boolean
  /** Returns false, and sends nothing, if the packet is too large for the client. */
  publish(delivery: Delivery): boolean
  release(packetId: number): void
  /** Called by a session that has ended itself and handled the will. `Session.end` is a no-op. */
  disconnect(reason: number, text: string): void
}

/** The Session Expiry Interval of a session that never expires. */
export const FOR_EVER = 0xffff_ffff

export interface OpenRequest {
  /** The principal, or empty for anonymous clients. Each owner has client ids of its own. */
  readonly owner: string
  /** The client id is never empty: the connection assigns one if the client has sent none. */
  readonly clientId: string
  readonly cleanStart: boolean
  /** The Session Expiry Interval. Before MQTT 5 it is 0 for a clean session, else `FOR_EVER`. */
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

/** Gets the reason code of a request. `text` explains a failure, a code of 0x80 or more. */
export type Done = (reason: number, text?: string) => void

/**
 * A session while one connection has it. Calls take effect in their order, and need not wait for
 * each other. The callbacks of `publish` come in the order of the calls, and so do those of
 * `release`. A callback may come before its call returns; none comes after the end. If it is not
 * known whether something was stored, the link is disconnected, and the client sends it again.
 */
export interface Session {
  readonly isPresent: boolean
  /** The granted Session Expiry Interval, which a limit may make less than the client asked for. */
  readonly expirySeconds: number
  /** Called when CONNACK has been sent, so that deliveries may begin. */
  start(): void
  /**
   * Calls `done` when all in-sync replicas have the record, also with QoS 0: time for PUBACK or
   * PUBREC. A repeated packet id of QoS 2 succeeds without a record. The caller limits how many
   * calls and bytes are waiting.
   */
  publish(message: Message, packetId: number, done: Done): void
  /** Handles the client's PUBREL, and calls `done` when PUBCOMP may be sent. */
  release(packetId: number, done: Done): void
  /** `done` gets each filter's granted QoS or reason, before any message for them is sent. */
  subscribe(subscriptions: readonly Subscription[], done: (reasons: number[]) => void): void
  unsubscribe(filters: readonly string[], done: (reasons: number[]) => void): void
  /** Handles the client's PUBACK. As with PUBCOMP, a packet id that is not in flight is ignored. */
  acknowledged(packetId: number): void
  /** Handles the client's PUBREC. `Link.release` follows, unless the reason is 0x80 or more. */
  received(packetId: number, reason: number): void
  /** Handles the client's PUBCOMP. */
  completed(packetId: number): void
  /** Called when the link can take more messages again. */
  drained(): void
  /** Called when the connection is gone. Its earlier calls still take effect, before the will. */
  end(how: { readonly withWill: boolean; readonly expirySeconds?: number | undefined }): void
}

/** The sessions of all clients. `store/sessions.ts` implements it. */
export interface Sessions {
  /**
   * Opens a session, and ends any connection with its client id on any node. Rejects with
   * `Refusal`. The caller must `end` the session, even if its connection has closed meanwhile.
   */
  open(request: OpenRequest, link: Link): Promise<Session>
  /** The routed topics that may have messages for a filter, which may be a shared one. */
  kafkaTopicsOf(filter: string): readonly string[]
  /** Called when all data was replaced. It disconnects every client, without sending wills. */
  restored(): void
  metrics(): readonly Metric[]
  /** Call it after the sessions have ended. It waits until their state and wills are stored. */
  close(): Promise<void>
}
