export interface Endpoint {
  readonly host: string
  readonly port: number
}

/** Formats an endpoint as `127.0.0.1:9092` or `[::1]:9092`. */
export function hostPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
}

/**
 * Reports whether a listener with this host listens on all interfaces. Nobody can connect to such
 * an address.
 */
export function isAllInterfaces(host: string): boolean {
  return host === '' || host === '0.0.0.0' || host === '::'
}

/** Returns the `host:port` at which this machine can reach a listener. */
export function reachableHostPort(host: string, port: number): string {
  return hostPort(isAllInterfaces(host) ? 'localhost' : host, port)
}

/** Returns a host without the brackets that an IPv6 address has in a URL. */
export function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1')
}
