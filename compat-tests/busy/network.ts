import { EventEmitter, once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import type { ClusterNode } from '../servers/cluster.ts'
import { freePort } from '../servers/readiness.ts'

const HOST = '127.0.0.1'

/**
 * Proxies between the nodes of a cluster. A cut holds bytes back and closes no connection, as when
 * packets are dropped and TCP sends them again later.
 */
export class Network {
  readonly #events = new EventEmitter().setMaxListeners(0)
  #isolated: readonly ClusterNode[] = []

  readonly proxy = async (id: number, port: number): Promise<number> => {
    const proxyPort = await freePort()
    const server = createServer({ noDelay: true }, (caller) => this.#join(caller, id, port))
    await once(server.listen(proxyPort, HOST).unref(), 'listening')
    return proxyPort
  }

  /** Cuts each of these nodes off from all other nodes, and reconnects the rest. */
  isolate(nodes: readonly ClusterNode[]): void {
    this.#isolated = nodes
    this.#events.emit('change')
  }

  #join(caller: Socket, calledId: number, port: number): void {
    const origins = new Map<ClusterNode, boolean>()
    const isOrigin = (node: ClusterNode) =>
      origins.getOrInsertComputed(node, () => hasOtherEnd(node.process.pid, caller))
    // A node can still reach itself.
    const isCut = () => this.#isolated.some((node) => isOrigin(node) !== (node.id === calledId))
    const events = this.#events
    async function* whenConnected(chunks: AsyncIterable<Buffer>) {
      for await (const chunk of chunks) {
        while (isCut()) await once(events, 'change')
        yield chunk
      }
    }
    const called = connect({ host: HOST, port, noDelay: true })
    // An error destroys both sockets, which is how the nodes learn of it.
    pipeline(caller, whenConnected, called, () => caller.destroy())
    pipeline(called, whenConnected, caller, () => called.destroy())
  }
}

/** Asks Linux whether the process has the other end of a connection on loopback. */
function hasOtherEnd(pid: number, { localPort = 0, remotePort = 0 }: Socket): boolean {
  const hex = (port: number) => port.toString(16).padStart(4, '0')
  const row = new RegExp(`:${hex(remotePort)} \\w+:${hex(localPort)}(?: +\\S+){6} +(\\d+)`, 'i')
  // Java connects with IPv6 sockets.
  const tables = readdirSync('/proc/net').filter((name) => /^tcp6?$/.test(name))
  const inode = row.exec(tables.map((name) => readFileSync(`/proc/net/${name}`)).join())?.[1]
  return readdirSync(`/proc/${pid}/fd`).some((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`) === `socket:[${inode}]`
    } catch {
      // The descriptor has just been closed.
      return false
    }
  })
}
