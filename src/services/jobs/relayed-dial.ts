import { BrokerError } from '../../client/broker-error.ts'
import type { Dial, Dialled } from '../../client/dial.ts'
import { type Clock, NetworkError } from '../../env/env.ts'
import { socketPair } from '../../env/memory/socket-pair.ts'
import { FramedConnection } from '../../wire/framed-connection.ts'
import type { RelayedToParent, RelayedToWorker } from './messages.ts'

const MAX_FRAME_BYTES = 1 << 30

/** The worker's end of a `Relay`. Every request must have a response, so acks=0 does not work. */
export class RelayedDial {
  readonly #clock: Clock
  readonly #tell: (message: RelayedToParent) => void
  readonly #dialling = new Map<number, (outcome: Dialled | Error) => void>()
  readonly #open = new Map<number, FramedConnection>()
  #lastId = 0

  constructor(clock: Clock, tell: (message: RelayedToParent) => void) {
    this.#clock = clock
    this.#tell = tell
  }

  readonly dial: Dial = ({ id, host, port }) =>
    new Promise((resolve, reject) => {
      const connection = ++this.#lastId
      this.#dialling.set(connection, (outcome) => {
        this.#dialling.delete(connection)
        if (outcome instanceof Error) reject(outcome)
        else resolve(outcome)
      })
      const node = id === undefined ? { host, port } : { id, host, port }
      this.#tell({ type: 'connect', connection, node })
    })

  heard(message: RelayedToWorker): void {
    const { connection } = message
    if (message.type === 'response') {
      const length = Buffer.allocUnsafe(4)
      length.writeInt32BE(message.frame.length)
      this.#open.get(connection)?.send([length, message.frame])
    } else if (message.type === 'connected') {
      this.#dialling.get(connection)?.(this.#opened(connection))
    } else {
      const { code, message: text } = message.cause
      const error =
        typeof code === 'number' ? new BrokerError(code, text) : new NetworkError(code, text)
      this.#dialling.get(connection)?.(error)
      this.#open.get(connection)?.destroy()
      this.#open.delete(connection)
    }
  }

  #opened(connection: number): Dialled {
    const [own, socket] = socketPair(this.#clock)
    const frames = new FramedConnection(own, MAX_FRAME_BYTES, {
      arrived: (frame) => this.#tell({ type: 'request', connection, frame }),
      ended: () => {
        this.#open.delete(connection)
        this.#tell({ type: 'disconnect', connection })
      },
    })
    this.#open.set(connection, frames)
    return { socket, authenticate: undefined }
  }
}
