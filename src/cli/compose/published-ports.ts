import { withoutBrackets } from '../../base/host-port.ts'
import { isLoopback } from '../../base/loopback.ts'
import { refusal } from './values.ts'

const MAX_PORT = 65_535
const MAX_RANGE = 1_000

/** A TCP port of a container that the host can reach. */
export interface PublishedPort {
  /** The port in the container. */
  readonly target: number
  /** The loopback address that stands for the address in the file. */
  readonly host: string
  /** The port on the host, or 0 for any free port. */
  readonly port: number
  /** The end of a range, if any port from `port` to this one will do. */
  readonly lastPort: number
  readonly place: string
}

/** The parts of an entry of `ports`, as the long syntax names them. */
export interface PortFields {
  readonly host_ip?: string | undefined
  readonly published?: string | undefined
  readonly target?: string | undefined
  readonly protocol?: string | undefined
}

/** Splits the short syntax, `[[HOST_IP:]PUBLISHED:]TARGET[/PROTOCOL]`. */
export function portFields(text: string): PortFields {
  const [addresses = '', protocol] = text.trim().split('/')
  const parts = addresses.split(':')
  const [target, published] = [parts.pop(), parts.pop()]
  return { host_ip: parts.join(':'), published, target, protocol }
}

/** Returns the TCP ports of one entry of `ports`, which may be a range. Throws `UsageError`. */
export function publishedPorts(fields: PortFields, place: string): PublishedPort[] {
  if ((fields.protocol ?? 'tcp').toLowerCase() !== 'tcp') return []
  const rangeOf = (text: string) => {
    const [, first, last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(text.trim()) ?? []
    const [from, to] = [Number(first), Number(last)]
    if (from <= to && to <= MAX_PORT) return { from, count: to - from + 1 }
    throw refusal(place, `"${text}" is not a port, nor a range of ports`)
  }
  const inside = rangeOf(fields.target ?? '')
  const outside = fields.published ? rangeOf(fields.published) : undefined
  if (inside.count > MAX_RANGE) throw refusal(place, `a range has at most ${MAX_RANGE} ports`)
  if (outside !== undefined && inside.count > 1 && outside.count !== inside.count) {
    throw refusal(place, 'the two ranges of ports differ in length')
  }
  const given = withoutBrackets(fields.host_ip ?? '')
  const host = isLoopback(given) && !/[a-z]/i.test(given) ? given : '127.0.0.1'
  return Array.from({ length: inside.count }, (_, index) => {
    const port = outside === undefined ? 0 : outside.from + index
    const lastPort = port + (outside?.count ?? inside.count) - inside.count
    return { target: inside.from + index, host, port, lastPort, place }
  })
}
