import { type Clock, NetworkError, type Socket } from '../../env/env.ts'
import { FramedConnection } from '../../wire/framed-connection.ts'

/** ZooKeeper's own limit, `jute.maxbuffer`. */
const MAX_FRAME_BYTES = 1024 * 1024
const Operation = { create: 1, getChildren: 8, ping: 11 } as const
const PING_XID = -2
const EPHEMERAL_SEQUENTIAL = 3
const ALL_PERMISSIONS = 31
/** A reply begins with the xid, a zxid of eight bytes, and an error code. */
const REPLY_HEADER_BYTES = 16
/** The shortest session timeout that a ZooKeeper with the usual tick grants. */
const WANTED_TIMEOUT_MS = 4_000

/**
 * A session with ZooKeeper, which lasts as long as its connection. Requests reject with
 * `NetworkError`.
 */
export class ZooKeeperSession {
  /** ZooKeeper removes the ephemeral nodes of a session that is silent for so long. */
  timeoutMs = WANTED_TIMEOUT_MS
  readonly #connection: FramedConnection
  /** The callbacks of unanswered requests, in the order in which their replies will come. */
  readonly #waiting: ((reply: Buffer | undefined) => void)[] = []
  #isOpen = true

  constructor(socket: Socket) {
    this.#connection = new FramedConnection(socket, MAX_FRAME_BYTES, {
      arrived: (frame) => this.#waiting.shift()?.(frame),
      ended: () => this.close(),
    })
  }

  async begin(clock: Clock): Promise<void> {
    // The version, the last zxid, the timeout, the session id and the password of a new session.
    const zero = Buffer.alloc(8)
    const reply = await this.#send([int(0), zero, int(this.timeoutMs), zero, int(16), zero, zero])
    this.timeoutMs = reply.readInt32BE(4)
    const ping = () => {
      if (!this.#isOpen) return
      this.#waiting.push(() => undefined)
      this.#write([int(PING_XID), int(Operation.ping)])
      clock.after(this.timeoutMs / 4, ping)
    }
    ping()
  }

  /** Creates an ephemeral node at the root. Resolves to its name, which has a number appended. */
  async create(name: string): Promise<string> {
    const acl = [int(1), int(ALL_PERMISSIONS), text('world'), text('anyone')]
    const fields = [text(`/${name}`), text(''), ...acl, int(EPHEMERAL_SEQUENTIAL)]
    return (await this.#request(Operation.create, fields)).toString('utf8', '/'.length + 4)
  }

  async children(): Promise<string[]> {
    const withoutWatch = Buffer.of(0)
    const body = await this.#request(Operation.getChildren, [text('/'), withoutWatch])
    const names: string[] = []
    for (let at = 4; at + 4 <= body.length;) {
      const end = at + 4 + body.readUInt32BE(at)
      names.push(body.toString('utf8', at + 4, end))
      at = end
    }
    return names
  }

  close(): void {
    this.#isOpen = false
    this.#connection.destroy()
    for (const answer of this.#waiting.splice(0)) answer(undefined)
  }

  async #request(operation: number, fields: readonly Buffer[]): Promise<Buffer> {
    const reply = await this.#send([int(1), int(operation), ...fields])
    const code = reply.readInt32BE(REPLY_HEADER_BYTES - 4)
    if (code !== 0) throw new NetworkError('EACCES', `ZooKeeper answers with the error ${code}`)
    return reply.subarray(REPLY_HEADER_BYTES)
  }

  async #send(fields: readonly Buffer[]): Promise<Buffer> {
    this.#write(fields)
    const reply =
      this.#isOpen && (await new Promise<Buffer | undefined>((got) => this.#waiting.push(got)))
    if (reply && reply.length >= REPLY_HEADER_BYTES) return reply
    throw new NetworkError('ECONNRESET', 'ZooKeeper does not serve requests')
  }

  #write(fields: readonly Buffer[]): void {
    const body = Buffer.concat(fields)
    this.#connection.send([int(body.length), body])
  }
}

function int(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}

function text(value: string): Buffer {
  return Buffer.concat([int(Buffer.byteLength(value)), Buffer.from(value)])
}
