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

/** The size of the largest packet that the fixed header can announce. */
export const MAX_PACKET_BYTES = 5 + 268_435_455

/** A CONNECT of any version in the terms of MQTT 5, with defaults for absent properties. */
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
  /** The message's topic is empty if the topic alias stands for it. */
  readonly message: Message
  /** The packet id is 0 with QoS 0. */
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

/** The packets that a client may send. None shares memory with the buffer it was read from. */
export type ClientPacket =
  | Connect
  | Publish
  | Acknowledgement
  | Subscribe
  | Unsubscribe
  | Disconnect
  | { readonly type: 'pingreq' }

/** The fields of a client's CONNECT that decide how packets for it are encoded. */
export type Recipient = Pick<
  Connect,
  'version' | 'maxPacketBytes' | 'topicAliasMaximum' | 'wantsProblemInformation'
>

/** Returns the defaults for a client whose CONNECT has no properties, or could not be read. */
export function recipientOf(version: Version): Recipient {
  const maxPacketBytes = MAX_PACKET_BYTES
  return { version, maxPacketBytes, topicAliasMaximum: 0, wantsProblemInformation: true }
}
