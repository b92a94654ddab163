import { type Clock, NetworkError } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import type { ClusterImage, Endpoint, MetadataView } from '../metadata/image.ts'

export interface BrokerPresenceOptions {
  readonly clock: Clock
  readonly network: { connect(host: string, port: number): Promise<{ destroy(): void }> }
  readonly metadata: MetadataView
  /** Id of this node, which is never checked. */
  readonly brokerId: number
  /** The listener for traffic between brokers; undefined for any. */
  readonly listenerName: string | undefined
}

/** The pause between two connection attempts, in which a restarted process may begin to listen. */
const SECOND_LOOK_MS = 100

/**
 * Checks whether the process of a broker still runs, when there is a reason to doubt it. The
 * machine of a dead process refuses connections at once, while a machine that is cut off, paused or
 * overloaded does not answer. A refusal only counts at addresses to which this node has connected
 * before: others may be reachable only for clients, or belong to a proxy.
 */
export class BrokerPresence {
  readonly #options: BrokerPresenceOptions
  /** Addresses to which this node has connected, as `host:port`. */
  readonly #reached = new Set<string>()
  readonly #misleading = new Set<string>()

  constructor(options: BrokerPresenceOptions) {
    this.#options = options
  }

  /** Starts connecting once to each broker that comes into service. */
  start(): void {
    this.#options.metadata.subscribe((image, delta) => {
      if (delta.brokersChanged) this.#meet(image)
    })
  }

  #meet({ brokers }: ClusterImage): void {
    const places = new Set<string>()
    for (const { brokerId, fenced } of brokers.values()) {
      const endpoint = this.#endpointOf(brokerId)
      if (endpoint === undefined) continue
      const place = placeOf(endpoint)
      places.add(place)
      if (fenced || this.#reached.has(place)) continue
      void this.#responseOf(endpoint).then((response) => {
        if (response === 'accepted') this.#reached.add(place)
      })
    }
    for (const place of this.#reached) if (!places.has(place)) this.#reached.delete(place)
  }

  /** Reports whether the broker's address refuses connections, so that its process must be gone. */
  async isGone(brokerId: number): Promise<boolean> {
    const endpoint = this.#endpointOf(brokerId)
    if (endpoint === undefined) return false
    const place = placeOf(endpoint)
    if (!this.#reached.has(place) || this.#misleading.has(place)) return false
    if ((await this.#responseOf(endpoint)) !== 'refused') return false
    await pause(this.#options.clock, SECOND_LOOK_MS)
    return (await this.#responseOf(endpoint)) === 'refused'
  }

  /** Stops trusting a broker's address, after `isGone` returned true for a living broker. */
  wasWrong(brokerId: number): void {
    const endpoint = this.#endpointOf(brokerId)
    if (endpoint !== undefined) this.#misleading.add(placeOf(endpoint))
  }

  #endpointOf(brokerId: number): Endpoint | undefined {
    const { brokerId: own, listenerName = '', metadata } = this.#options
    if (brokerId === own) return undefined
    const { endpoints } = metadata.current.brokers.get(brokerId) ?? {}
    return endpoints?.get(listenerName) ?? endpoints?.values().next().value
  }

  async #responseOf({ host, port }: Endpoint): Promise<'accepted' | 'refused' | 'none'> {
    try {
      const socket = await this.#options.network.connect(host, port)
      socket.destroy()
      return 'accepted'
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      return error.code === 'ECONNREFUSED' ? 'refused' : 'none'
    }
  }
}

function placeOf({ host, port }: Endpoint): string {
  return `${host}:${port}`
}
