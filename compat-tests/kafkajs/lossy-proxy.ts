import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import type { ISocketFactory, Kafka } from 'kafkajs'
import { onTestFinished } from 'vitest'
import { newKafka, openAdmin } from './clients.ts'

const HOST = '127.0.0.1'

/**
 * A proxy between a client and each broker that can drop a response together with its connection.
 */
export class LossyProxy {
  private readonly sockets = new Set<Socket>()
  /** Ports of the proxy, by the port of the broker behind them. */
  private readonly ports = new Map<number, number>()
  /** API key of the request whose next response is dropped; undefined for none. */
  private loseResponseTo: number | undefined
  responsesLost = 0

  async listen(): Promise<void> {
    const { brokers } = await (await openAdmin()).describeCluster()
    for (const { host, port } of brokers) await this.listenFor(host, port)
    onTestFinished(() => {
      for (const socket of this.sockets) socket.destroy()
    })
  }

  private async listenFor(host: string, port: number): Promise<void> {
    const server = createServer((client) => this.join(client, connect({ host, port })))
    onTestFinished(() => void server.close())
    await once(server.listen(0, HOST), 'listening')
    const address = server.address()
    if (address === null || typeof address === 'string') throw new Error('no port given')
    this.ports.set(port, address.port)
  }

  readonly socketFactory: ISocketFactory = ({ port, onConnect }) =>
    connect({ host: HOST, port: this.ports.get(port)! }, onConnect)

  kafka(): Kafka {
    return newKafka({ socketFactory: this.socketFactory })
  }

  loseNextResponseTo(apiKey: number): void {
    this.loseResponseTo = apiKey
  }

  private join(client: Socket, broker: Socket): void {
    const end = () => {
      client.destroy()
      broker.destroy()
    }
    let victim = false
    for (const socket of [client, broker]) {
      this.sockets.add(socket)
      socket.on('error', end)
      socket.on('close', () => {
        this.sockets.delete(socket)
        end()
      })
    }
    client.on('data', (bytes) => {
      // kafkajs sends each request in one write; its API key is the int16 after the length.
      if (bytes.length > 6 && bytes.readInt16BE(4) === this.loseResponseTo) {
        this.loseResponseTo = undefined
        victim = true
      }
      broker.write(bytes)
    })
    broker.on('data', (bytes) => {
      if (victim) {
        this.responsesLost += 1
        end()
      } else {
        client.write(bytes)
      }
    })
  }
}
