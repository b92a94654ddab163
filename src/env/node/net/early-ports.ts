import { isIP } from 'node:net'
import timers from 'node:timers'
import { TcpPort } from './tcp-port.ts'

/** An early port listens for this long, so that a broker that repairs logs does not look ready. */
const MAX_MS = 1_000

/**
 * Ports that are open while the broker is still being loaded. Clients that connect meanwhile are
 * served once it has started. If they were refused, most would pause before they try again.
 */
export class EarlyPorts {
  readonly #ports = new Map<string, { readonly opened: TcpPort; readonly limit: NodeJS.Timeout }>()

  /**
   * Listens on a port for one second, which a repeated call renews. Accepted connections stay open
   * after that: librdkafka before 1.0 takes a broker that closes one for Kafka 0.9, and for 20
   * minutes writes records without headers and timestamps. Ignores errors, because the start will
   * report them.
   */
  async open(host: string, port: number): Promise<void> {
    const known = this.#ports.get(key(host, port))
    if (known !== undefined) {
      known.limit.refresh()
      await Promise.allSettled([known.opened.reopen()])
      return
    }
    // Host names are skipped, because resolving one can take seconds.
    if (port === 0 || (host !== '' && isIP(host) === 0)) return
    const [opened] = await Promise.allSettled([TcpPort.open(host, port)])
    if (opened.status === 'rejected') return
    const refuse = () => {
      if (this.#ports.has(key(host, port))) opened.value.refuse()
    }
    // Loading blocks the event loop. Clients that connected meanwhile are accepted before the next
    // immediate.
    const limit = timers.setTimeout(() => timers.setImmediate(refuse), MAX_MS).unref()
    this.#ports.set(key(host, port), { opened: opened.value, limit })
  }

  has(host: string, port: number): boolean {
    return this.#ports.get(key(host, port))?.opened.isOpen === true
  }

  /**
   * Hands an early port over to its listener, and reopens it if necessary. Resolves to undefined if
   * there is no such port. Rejects with `NetworkError`.
   */
  async take(host: string, port: number): Promise<TcpPort | undefined> {
    const taken = this.#ports.get(key(host, port))
    if (taken === undefined) return undefined
    timers.clearTimeout(taken.limit)
    this.#ports.delete(key(host, port))
    await taken.opened.reopen()
    return taken.opened
  }
}

function key(host: string, port: number): string {
  return `${host} ${port}`
}
