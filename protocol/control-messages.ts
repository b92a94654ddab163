import $protobuf from 'protobufjs/minimal.js'
import { ottla } from './generated/proto/control.js'
import { errorCodeOf, KafkaError } from './kafka-error.ts'
import { asBuffer } from './protobuf-values.ts'
import { ProtocolError } from './protocol-error.ts'

/**
 * The messages of control.proto. Any field may be absent (proto3 defaults), so the receiving module
 * checks for required ones. Decoded int64 values must be converted with `toNumber`.
 */
export type ControlRequest = ottla.control.ControlRequest.$Shape
export type ControlResponse = ottla.control.ControlResponse.$Shape
/** A request without the fields that are added when it is sent. */
export type ControlRequestBody = Omit<
  ottla.control.ControlRequest.$Properties,
  'version' | 'clusterId' | 'senderId'
>
export type ControlResponseBody = Omit<ottla.control.ControlResponse.$Properties, 'version'>
export type { ottla as controlWire } from './generated/proto/control.js'

/** Another node, for modules that only send it such messages. Implemented by `broker/peer`. */
export interface ControlPeer {
  /** Adds this node's cluster id and node id to the request. Rejects with `NetworkError`. */
  control(request: ControlRequestBody, timeoutMs: number): Promise<ControlResponse>
}

/** The types of `LeaseSettlement`, by their numbers. */
export const LEASE_SETTLEMENTS = [
  'check',
  'extend',
  'accept',
  'reject',
  'release',
  'return',
] as const

/** What the settlement of a subscription's lease has done. */
export const LeaseOutcome = {
  /** The lease had ended. */
  stale: 0,
  applied: 1,
  /** An earlier record with the same key has to be accepted first. */
  unordered: 2,
} as const

declare const OTTLA_VERSION: string | undefined

/** Value of `version` in messages: the minor number of this release, or 0 for the sources. */
export const CONTROL_VERSION =
  typeof OTTLA_VERSION === 'undefined' ? 0 : Number(OTTLA_VERSION.split('.')[1])
/** What all releases up to 0.8.0 send as `version`. */
export const SHARED_CONTROL_VERSION = 1

export function encodeControlRequest(
  body: ControlRequestBody,
  clusterId: string,
  senderId: number,
): Buffer {
  // After a spread, further properties would give each message a hidden class of its own.
  const message = Object.assign({}, body, { version: CONTROL_VERSION, clusterId, senderId })
  return asBuffer(ottla.control.ControlRequest.encode(message).finish())
}

/** Throws `ProtocolError`. `bytes` fields are views of `bytes`. */
export function decodeControlRequest(bytes: Buffer): ControlRequest {
  return decoded(() => ottla.control.ControlRequest.decode($protobuf.Reader.create(bytes)))
}

export function encodeControlResponse(body: ControlResponseBody): Buffer {
  const message = Object.assign({}, body, { version: CONTROL_VERSION })
  // A view of the writer's memory, which saves a copy of leased records.
  return asBuffer(ottla.control.ControlResponse.encode(message).finish(true))
}

/** Throws `ProtocolError`. `bytes` fields are views of `bytes`. */
export function decodeControlResponse(bytes: Buffer): ControlResponse {
  return decoded(() => ottla.control.ControlResponse.decode($protobuf.Reader.create(bytes)))
}

/** Throws a `KafkaError` if the other node returned an error. */
export function requireAccepted({ errorCode, errorMessage }: ControlResponse): void {
  if (errorCode) throw new KafkaError(errorCodeOf(errorCode), errorMessage || undefined)
}

function decoded<T>(decode: () => T): T {
  try {
    return decode()
  } catch (error) {
    throw new ProtocolError('control message is not valid protobuf', { cause: error })
  }
}
