import { hostPort } from '../../base/host-port.ts'
import type { Endpoint } from '../../config/listeners.ts'
import { type Network, NetworkError } from '../../env/env.ts'
import { requireFreePorts, reservedPorts } from '../../env/free-ports.ts'
import { isOnHost } from './clusters.ts'
import type { Container } from './container.ts'
import type { PublishedPort } from './published-ports.ts'
import { refusal } from './values.ts'

export const LOOPBACK = '127.0.0.1'

/** Hands out the ports of this machine: those that the file publishes, and free ones. */
export class HostPorts {
  readonly #network: Network
  readonly #containers: readonly Container[]
  /** The services that have the addresses which are handed out. */
  readonly #owners = new Map<string, string>()
  readonly #taken = new Set<PublishedPort>()

  constructor(network: Network, containers: readonly Container[]) {
    this.#network = network
    this.#containers = containers
  }

  /** Returns the ports of the host that lead to a port of the container. */
  leadingTo(container: Container, target: number): PublishedPort[] {
    if (isOnHost({ container })) {
      return [{ target, host: LOOPBACK, port: target, lastPort: target, place: container.place }]
    }
    const mode = container.field('network_mode')
    const owner = this.#containers.find(({ name }) => mode === `service:${name}`) ?? container
    const all = owner.ports.filter((port) => port.target === target)
    // An entry may be repeated, as by `extends`, or for IPv4 and IPv6.
    return all.filter((one) => all.find(({ port }) => port === one.port) === one)
  }

  /** Returns a port with this number that one of the containers publishes, and nobody has yet. */
  unused(containers: readonly Container[], number: number): PublishedPort | undefined {
    return containers
      .flatMap(({ ports }) => ports)
      .find(
        ({ host, port }) => port === number && port > 0 && !this.#owners.has(hostPort(host, port)),
      )
  }

  /** Returns the ports that a container publishes, and that nobody has. */
  leftOf(container: Container): PublishedPort[] {
    const ports = isOnHost({ container }) ? [] : container.ports
    const taken = ports.filter((port) => this.#taken.has(port))
    return ports.filter(
      (one) => !taken.some((it) => it.target === one.target && it.port === one.port),
    )
  }

  /** Gives a service the address of a published port. Rejects with `UsageError`. */
  async take({ name }: Container, published: PublishedPort): Promise<Endpoint> {
    const { host, place, lastPort } = published
    this.#taken.add(published)
    if (published.port === 0) return this.free()
    let cause = ''
    for (let port = published.port; port <= lastPort; port++) {
      const owner = this.#owners.get(hostPort(host, port))
      cause = owner === undefined ? await this.#obstacleAt(host, port) : `${owner} has it too`
      if (cause !== '') continue
      this.#owners.set(hostPort(host, port), name)
      return { host, port }
    }
    throw refusal(place, `${name} cannot have the port ${lastPort}: ${cause}`)
  }

  /** Returns a free port that the file does not publish. */
  async free(): Promise<Endpoint> {
    for (;;) {
      const [port = 0] = await reservedPorts(this.#network, LOOPBACK, 1)
      if (
        this.unused(this.#containers, port) === undefined &&
        !this.#owners.has(hostPort(LOOPBACK, port))
      ) {
        this.#owners.set(hostPort(LOOPBACK, port), 'another node')
        return { host: LOOPBACK, port }
      }
    }
  }

  async #obstacleAt(host: string, port: number): Promise<string> {
    try {
      await requireFreePorts(this.#network, host, [port])
      return ''
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      return error.code === 'EADDRINUSE'
        ? 'it is in use; do the containers still run?'
        : error.message
    }
  }
}
