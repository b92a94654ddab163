// Decides which listeners of a cluster the host gets, and at which addresses.
import { isLoopback } from '../../base/loopback.ts'
import type { Setting } from '../../config/config-error.ts'
import { type Endpoint, type ListenerConfig, listenersOf } from '../../config/listeners.ts'
import type { Member } from './clusters.ts'
import type { Container } from './container.ts'
import { type HostPorts, LOOPBACK } from './host-ports.ts'
import { securityOf } from './local-settings.ts'
import { located, type Notes } from './notes.ts'
import type { PublishedPort } from './published-ports.ts'

/** A listener of a service, on this machine. */
export interface HostListener extends Endpoint {
  /** The name of `inFile`. If that is published several times, the others get a number. */
  readonly name: string
  readonly inFile: ListenerConfig
  readonly advertisedHost: string
  /** The settings for its logins, by keys without the listener's prefix. */
  readonly security: ReadonlyMap<string, string>
}

export interface ListenerPlanning {
  readonly ports: HostPorts
  /** The services that are not started, of which one may be a proxy before the brokers. */
  readonly others: readonly Container[]
  /** The settings of --set. */
  readonly given: readonly Setting[]
  readonly notes: Notes
}

/** A listener that cannot be as secure as in its container. */
export interface Unusable {
  readonly place: string
  readonly cause: string
}

/**
 * Returns the listeners of each broker, first the one that the program is told of. A broker has
 * none if all that the host would see are unusable. Rejects with `UsageError`.
 */
export async function hostListeners(
  brokers: readonly Member[],
  planning: ListenerPlanning,
): Promise<{ byBroker: Map<Member, HostListener[]>; unusable: Unusable[] }> {
  const { ports, notes, given } = planning
  const byBroker = new Map(brokers.map((broker): [Member, HostListener[]] => [broker, []]))
  const unusable: Unusable[] = []
  const tried = new Set<string>()
  const open = async (broker: Member, inFile: ListenerConfig, name: string, at?: PublishedPort) => {
    const { container } = broker
    tried.add(`${broker.id} ${name}`)
    try {
      const security = securityOf(broker, inFile, given, notes)
      if (typeof security === 'string') {
        const cause = `the listener ${inFile.name} of ${container.name} cannot be served: ${security}`
        return void unusable.push({ place: container.place, cause })
      }
      const { host, port } = await (at === undefined ? ports.free() : ports.take(container, at))
      const advertisedHost = advertisedHostOf(inFile, host, notes)
      byBroker.get(broker)?.push({ name, inFile, host, port, advertisedHost, security })
    } catch (error) {
      throw located(container, error)
    }
  }
  for (const broker of brokers) {
    for (const [listener, published] of publishedListeners(broker, planning)) {
      for (const [index, at] of published.entries()) {
        await open(
          broker,
          listener,
          index === 0 ? listener.name : `${listener.name}_${index + 1}`,
          at,
        )
      }
    }
  }
  const wanted = new Map(
    [...byBroker.values()].flat().map(({ name, inFile }) => [name, inFile.name]),
  )
  if (wanted.size === 0 && unusable.length === 0) {
    const { name } = clientListeners(brokers[0]!).sort(byPreference)[0]!
    wanted.set(name, name)
  }
  // Clients learn only of the brokers that have the listener which they use.
  for (const [broker, opened] of byBroker) {
    const all = clientListeners(broker)
    if (opened.length === 0 && wanted.size > 0) {
      notes.list('on a free port, since they publish none', broker.container.name)
    }
    for (const [name, nameInFile] of wanted) {
      const listener = all.find((each) => each.name === nameInFile)
      if (listener && !tried.has(`${broker.id} ${name}`)) await open(broker, listener, name)
    }
    const closed = all.filter(({ name }) => !tried.has(`${broker.id} ${name}`))
    notes.list('listeners left out, since no port is published', ...closed.map(({ name }) => name))
    const order = [...wanted.keys()]
    opened.sort(
      (a, b) => byPreference(a.inFile, b.inFile) || order.indexOf(a.name) - order.indexOf(b.name),
    )
  }
  return { byBroker, unusable }
}

function clientListeners({ config }: Member): ListenerConfig[] {
  return listenersOf(config).filter(({ isController, lender }) => !isController && !lender)
}

/** Yields each listener with its published ports, first the one that it advertises. */
function* publishedListeners(broker: Member, { ports, others }: ListenerPlanning) {
  const { container } = broker
  const all = clientListeners(broker).map(
    (it) => [it, ports.leadingTo(container, it.port)] as const,
  )
  for (const [listener, published] of all) {
    const isAdvertised = ({ port }: PublishedPort) => Number(port === listener.advertised?.port)
    yield [listener, published.sort((a, b) => isAdvertised(b) - isAdvertised(a))] as const
  }
  // An advertised port may lead to the listener in another way, as through a proxy.
  for (const [listener] of all.filter(([, published]) => published.length === 0)) {
    const { host = '', port = 0 } = listener.advertised ?? {}
    const indirect = ports.unused([container, ...(isOfHost(host) ? others : [])], port)
    if (indirect !== undefined) yield [listener, [indirect]] as const
  }
}

/** Whether an advertised name is meant for clients on the host. */
function isOfHost(host: string): boolean {
  return isLoopback(host) || /\.(docker|containers)\.internal$/.test(host)
}

/** Puts the listeners that are meant for the host first, and among them those in plain text. */
function byPreference(one: ListenerConfig, other: ListenerConfig): number {
  const rank = ({ advertised, internal, securityProtocol }: ListenerConfig) =>
    (isOfHost(advertised?.host ?? 'localhost') ? 0 : 4 + 2 * Number(internal)) +
    Number(securityProtocol !== 'PLAINTEXT')
  return rank(one) - rank(other)
}

/** Returns the advertised host if it leads to the address `host`, and else one that does. */
function advertisedHostOf({ advertised }: ListenerConfig, host: string, notes: Notes): string {
  const usual = host === LOOPBACK ? 'localhost' : host
  if (advertised === undefined || advertised.host === usual) return usual
  if (advertised.host === host) return host
  notes.list(`advertised as ${usual}`, advertised.host)
  return usual
}
