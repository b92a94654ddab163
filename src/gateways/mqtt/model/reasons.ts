/** The reason codes of version 5 that a server sends. Those of older versions follow from them. */
export const Reason = {
  success: 0x00,
  noSubscriptionExisted: 0x11,
  unspecifiedError: 0x80,
  malformedPacket: 0x81,
  protocolError: 0x82,
  implementationSpecificError: 0x83,
  unsupportedProtocolVersion: 0x84,
  clientIdentifierNotValid: 0x85,
  badUserNameOrPassword: 0x86,
  notAuthorized: 0x87,
  serverUnavailable: 0x88,
  serverBusy: 0x89,
  serverShuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  sessionTakenOver: 0x8e,
  topicFilterInvalid: 0x8f,
  topicNameInvalid: 0x90,
  packetIdentifierNotFound: 0x92,
  receiveMaximumExceeded: 0x93,
  topicAliasInvalid: 0x94,
  packetTooLarge: 0x95,
  quotaExceeded: 0x97,
  administrativeAction: 0x98,
  payloadFormatInvalid: 0x99,
  maximumConnectTime: 0xa0,
} as const

export function isFailure(reason: number): boolean {
  return reason >= Reason.unspecifiedError
}

const NAMES = new Map<number, string>(
  Object.entries(Reason).map(([name, code]) => [
    code,
    name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
  ]),
)

/** Returns a name such as `not_authorized`, for metrics and the log. */
export function reasonName(reason: number): string {
  return NAMES.get(reason) ?? `0x${reason.toString(16)}`
}

const PUBLISHED = [0x00, 0x10, 0x80, 0x83, 0x87, 0x90, 0x91, 0x97, 0x99]
const RELEASED = [0x00, 0x92]

/** The codes that each packet may have, from the tables of the specification. */
export const REASONS_OF = {
  connack: [
    0x00, 0x80, 0x81, 0x82, 0x83, 0x84, 0x85, 0x86, 0x87, 0x88, 0x89, 0x8a, 0x8c, 0x90, 0x95, 0x97,
    0x99, 0x9a, 0x9b, 0x9c, 0x9d, 0x9f,
  ],
  puback: PUBLISHED,
  pubrec: PUBLISHED,
  pubrel: RELEASED,
  pubcomp: RELEASED,
  suback: [0x00, 0x01, 0x02, 0x80, 0x83, 0x87, 0x8f, 0x91, 0x97, 0x9e, 0xa1, 0xa2],
  unsuback: [0x00, 0x11, 0x80, 0x83, 0x87, 0x8f, 0x91],
  disconnect: [
    0x00, 0x04, 0x80, 0x81, 0x82, 0x83, 0x87, 0x89, 0x8b, 0x8d, 0x8e, 0x8f, 0x90, 0x93, 0x94, 0x95,
    0x96, 0x97, 0x98, 0x99, 0x9a, 0x9b, 0x9c, 0x9d, 0x9e, 0x9f, 0xa0, 0xa1, 0xa2,
  ],
} as const satisfies Record<string, readonly number[]>

export function isReasonOf(packet: keyof typeof REASONS_OF, reason: number): boolean {
  const reasons: readonly number[] = REASONS_OF[packet]
  return reasons.includes(reason)
}

/** An error in what a client has sent, which ends its connection. The client gets the message. */
export class Violation extends Error {
  override readonly name = 'Violation'
  readonly reason: number

  constructor(reason: number, text: string) {
    super(text)
    this.reason = reason
  }
}

export const malformedError = (text: string) => new Violation(Reason.malformedPacket, text)
export const protocolError = (text: string) => new Violation(Reason.protocolError, text)
