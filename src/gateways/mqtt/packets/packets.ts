import type { Message, Subscription, Will } from '../model/sessions.ts'

/** The protocol level: 3 for MQTT 3.1, 4 for 3.1.1, or 5. */
export type Version = 3 | 4 | 5

/** The upper half of a packet's first byte. */
export const Type = {
  connect: 1,
  connack: 2,
  publish: 3,
  puback: 4,
  pubrec: 5,
  pubrel: 6,
  pubcomp: 7,
  subscribe: 8,
  suback: 9,
  unsubscribe: 10,
  unsuback: 11,
  pingreq: 12,
  pingresp: 13,
  disconnect: 14,
  auth: 15,
} as const

/** The largest that the fixed header can announce. */
export const MAX_PACKET_BYTES = 5 + 268_435_455

/** With the defaults of absent properties, and the fields of older versions in the terms of 5. */
export interface Connect {
  readonly type: 'connect'
  readonly version: Version
  readonly clientId: string
  readonly cleanStart: boolean
  readonly keepAliveSeconds: number
  readonly expirySeconds: number
  readonly receiveMaximum: number
  readonly maxPacketBytes: number
  readonly topicAliasMaximum: number
  readonly wantsProblemInformation: boolean
  readonly authenticationMethod: string | undefined
  readonly will: Will | undefined
  readonly userName: string | undefined
  readonly password: Buffer | undefined
}

export interface Publish {
  readonly type: 'publish'
  /** Its topic is empty if the alias stands for it. */
  readonly message: Message
  /** 0 with QoS 0. */
  readonly packetId: number
  readonly topicAlias: number | undefined
}

export interface Acknowledgement {
  readonly type: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp'
  readonly packetId: number
  readonly reason: number
}

export interface Subscribe {
  readonly type: 'subscribe'
  readonly packetId: number
  readonly subscriptions: readonly Subscription[]
}

export interface Unsubscribe {
  readonly type: 'unsubscribe'
  readonly packetId: number
  readonly filters: readonly string[]
}

export interface Disconnect {
  readonly type: 'disconnect'
  readonly reason: number
  readonly expirySeconds: number | undefined
}

/** What a client may send. None refers to the bytes from which it was read. */
export type ClientPacket =
  | Connect
  | Publish
  | Acknowledgement
  | Subscribe
  | Unsubscribe
  | Disconnect
  | { readonly type: 'pingreq' }

/** What decides the form of the packets for a client. */
export type Recipient = Pick<
  Connect,
  'version' | 'maxPacketBytes' | 'topicAliasMaximum' | 'wantsProblemInformation'
>

/** For a client whose CONNECT has no properties, or could not be read. */
export function recipientOf(version: Version): Recipient {
  const maxPacketBytes = MAX_PACKET_BYTES
  return { version, maxPacketBytes, topicAliasMaximum: 0, wantsProblemInformation: true }
}
