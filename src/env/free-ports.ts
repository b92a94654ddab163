import type { Network } from './env.ts'

/**
 * Returns different ports that are free now. Another process may take one before it is used, which
 * then fails.
 */
export async function freePorts(network: Network, host: string, count: number): Promise<number[]> {
  const listeners = await Promise.all(
    Array.from({ length: count }, () => network.listen(host, 0, (socket) => socket.destroy())),
  )
  const ports = listeners.map(({ port }) => port)
  await Promise.all(listeners.map((listener) => listener.close()))
  return ports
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
