import type { Socket } from '../../../../src/env/env.ts'
import { FramedConnection } from '../../../../src/wire/framed-connection.ts'
import { requestFrame } from '../../../raw-client.ts'
import type { World } from '../../../sim/world.ts'

export type Role = 'producer' | 'consumer' | 'deaf' | 'silent' | 'member' | 'follower' | 'voter'

/** Returns the frame of a request that carries a serial number. */
export type Request = (serial: number, clientId: string) => Buffer

let lastSerial = 0

/** One connection to a `ModelNode`, with what was sent on it. */
export class ModelClient {
  readonly role: Role
  readonly clientId: string
  readonly socket: Socket
  /** When each request was complete, by its serial number and in the order of sending. */
  readonly sentMs = new Map<number, number>()
  loginMs = 0
  isClosed = false
  readonly #world: World
  #unanswered = 0
  #changed: () => void = () => undefined

  constructor(world: World, socket: Socket, role: Role, clientId: string) {
    this.#world = world
    this.socket = socket
    this.role = role
    this.clientId = clientId
    new FramedConnection(socket, 1 << 30, {
      arrived: () => {
        this.#unanswered--
        this.#changed()
      },
      ended: () => {
        this.isClosed = true
        this.#changed()
      },
    })
  }

  async logIn(tokenBytes: number): Promise<void> {
    const startMs = this.#world.nowMs
    const token = { authBytes: Buffer.alloc(tokenBytes) }
    for (const frame of [
      requestFrame('SaslHandshake', 1, 0, { mechanism: 'PLAIN' }, this.clientId),
      requestFrame('SaslAuthenticate', 2, 0, token, this.clientId),
    ]) {
      this.#unanswered++
      this.socket.write([frame])
      await this.answered()
    }
    this.loginMs = this.#world.nowMs - startMs
  }

  /** Sends a request, with a pause of 20 ms between its pieces. */
  async send(request: Request, { pieces = 1, isAnswered = true } = {}): Promise<void> {
    const serial = ++lastSerial
    const frame = request(serial, this.clientId)
    const pieceBytes = Math.ceil(frame.length / pieces)
    if (isAnswered) this.#unanswered++
    for (let at = 0; at < frame.length; at += pieceBytes) {
      if (at > 0) await this.#world.sleep(20)
      this.socket.write([frame.subarray(at, at + pieceBytes)])
    }
    if (!this.isClosed) this.sentMs.set(serial, this.#world.nowMs)
  }

  /** Resolves when at most `left` requests lack their response, or the connection has closed. */
  answered(left = 0): Promise<void> {
    return this.#until(() => this.#unanswered <= left)
  }

  closing(): Promise<void> {
    return this.#until(() => false)
  }

  async #until(isDone: () => boolean): Promise<void> {
    while (!this.isClosed && !isDone()) {
      await new Promise<void>((resolve) => {
        this.#changed = resolve
      })
    }
  }
}

export function produce(acks: number, bytes: number): Request {
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: Buffer.alloc(bytes) }] }]
  return (timeoutMs, id) => requestFrame('Produce', 9, 0, { acks, timeoutMs, topicData }, id)
}

/** `maxBytes` is the size of the response, and `bytes` about that of the request. */
export function fetch(
  fields: { replicaId?: number; maxWaitMs: number; maxBytes: number },
  bytes = 0,
): Request {
  const forgottenTopicsData = [{ topic: 't', partitions: new Array<number>(bytes >> 2).fill(0) }]
  return (minBytes, id) =>
    requestFrame('Fetch', 12, 0, { minBytes, topics: [], forgottenTopicsData, ...fields }, id)
}

export const heartbeat: Request = (generationId, id) =>
  requestFrame('Heartbeat', 4, 0, { groupId: 'g', generationId, memberId: 'm' }, id)

export function commit(bytes: number): Request {
  const fields = { groupId: 'g', memberId: 'm'.repeat(bytes), topics: [] }
  return (generationIdOrMemberEpoch, id) =>
    requestFrame('OffsetCommit', 8, 0, { generationIdOrMemberEpoch, ...fields }, id)
}

export function control(bytes: number): Request {
  return (serial, id) => {
    const message = Buffer.alloc(bytes)
    message.writeInt32BE(serial)
    return requestFrame('OttlaControl', 0, 0, { message }, id)
  }
}
