import type { Network, Socket } from './env.ts'

const UNREAD_BYTES = 64

/**
 * Returns ports that are free now. A connection stays in TIME_WAIT on each, so that for about a
 * minute the system does not choose it as a free port. Keeping a listener open would not do, since
 * the port of a node that does not serve has to refuse connections.
 */
export function reservedPorts(network: Network, host: string, count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, () => reservedPort(network, host)))
}

async function reservedPort(network: Network, host: string): Promise<number> {
  // The side that closes first enters TIME_WAIT, so the server closes at once.
  const listener = await network.listen(host, 0, (socket) => socket.destroy())
  // A failure is ignored: other machines may reach a port that this one cannot connect to.
  await Promise.allSettled([network.connect(host, listener.port).then(untilClosed)])
  await listener.close()
  return listener.port
}

function untilClosed(socket: Socket): Promise<unknown> {
  return new Promise((closed) => {
    const ignore = () => undefined
    const readTarget = () => Buffer.alloc(UNREAD_BYTES)
    socket.start({ readTarget, received: ignore, drained: ignore, closed })
  })
}

/** Throws the `NetworkError` of the first port that is not available. */
export async function requireFreePorts(
  network: Network,
  host: string,
  ports: readonly number[],
): Promise<void> {
  for (const port of ports) {
    const listener = await network.listen(host, port, (socket) => socket.destroy())
    await listener.close()
  }
}
