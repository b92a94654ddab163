import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Postgres } from '../servers/postgres.ts'

/** Less than either table has, and more than a batch of the source. */
const PASSED_BYTES = 150_000

/**
 * Stands between the source and PostgreSQL, and holds the first snapshot of some tables in the
 * middle. So a fault meets the snapshot on a machine of any speed.
 */
export class SnapshotGate {
  readonly #tables: Set<string>
  readonly #sockets = new Set<Socket>()
  readonly #held = new Map<string, Socket>()
  readonly #server

  constructor(target: Postgres, tables: readonly string[]) {
    this.#tables = new Set(tables)
    this.#server = createServer({ noDelay: true }, (client) =>
      this.#join(client, connect({ host: target.host, port: target.port, noDelay: true })),
    )
  }

  /** Resolves to its port on 127.0.0.1. */
  async listen(): Promise<number> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return (this.#server.address() as AddressInfo).port
  }

  holds(table: string): boolean {
    return this.#held.has(table)
  }

  /** Ends the connection, of which the fault has ended one side. */
  release(table: string): void {
    this.#held.get(table)?.destroy()
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
  }

  #join(client: Socket, server: Socket): void {
    for (const [socket, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#sockets.add(socket)
      socket.on('error', () => other.destroy())
      socket.on('close', () => other.end())
      socket.pipe(other)
    }
    let table: string | undefined
    let bytes = 0
    client.on('data', (chunk: Buffer) => {
      if (chunk.includes('to stdout'))
        table = [...this.#tables].find((each) => chunk.includes(each))
    })
    server.on('data', (chunk: Buffer) => {
      if (table === undefined) return
      bytes += chunk.length
      if (bytes < PASSED_BYTES || !this.#tables.delete(table)) return
      server.unpipe(client)
      this.#held.set(table, server)
    })
  }
}
