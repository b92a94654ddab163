/** The address and login of a server. This file loads no driver, so definitions may import it. */
import { posix } from 'node:path'
import { type Endpoint, withoutBrackets } from '../../../base/host-port.ts'
import type { Location, Problem } from '../plugins/definition.ts'

export const SSL_MODES = [
  'disable',
  'allow',
  'prefer',
  'require',
  'verify-ca',
  'verify-full',
] as const

export type SslMode = (typeof SSL_MODES)[number]

export const CHANNEL_BINDINGS = ['disable', 'prefer', 'require'] as const

export type ChannelBinding = (typeof CHANNEL_BINDINGS)[number]

export interface Server {
  readonly host: string
  readonly port: number
  /** More hosts of the same database. If there are any, the first primary of all is used. */
  readonly otherHosts: readonly Endpoint[]
  readonly database: string
  readonly user: string
  readonly password: string | undefined
  readonly sslMode: SslMode
  readonly channelBinding?: ChannelBinding
  /** Each certificate and the key is text in PEM, or the absolute path of a file. */
  readonly rootCertificate?: string | undefined
  readonly certificate?: string | undefined
  readonly key?: string | undefined
  readonly keyPassword?: string | undefined
  /** In seconds: for the first byte of a new connection, for its login, and for a lost session. */
  readonly timeouts?: Readonly<Partial<Record<'connect' | 'login' | 'socket', number>>>
  /** The names of the config keys that these settings come from, for messages. */
  readonly keys: ServerKeys
}

export type ServerKeys = Readonly<
  Record<'host' | 'database' | 'user' | 'password' | 'sslMode' | Credential, string>
>

const CREDENTIALS = ['rootCertificate', 'certificate', 'key'] as const
export type Credential = (typeof CREDENTIALS)[number]

export function sslModeOf(text: string): SslMode | undefined {
  return SSL_MODES.find((mode) => mode === text.toLowerCase())
}

const MAX_HOSTS = 16

/** Reads a list such as `a,b:5433,[::1]`. Returns undefined if it has another form. */
export function hostsOf(list: string, defaultPort: number) {
  const hosts: Endpoint[] = []
  for (const item of list.split(',')) {
    const [, host, port = defaultPort] =
      /^(\[[^\]]+\]|[^:]+)(?::(\d{1,5}))?$/.exec(item.trim()) ?? []
    if (host === undefined || Number(port) < 1 || Number(port) > 65_535) return undefined
    hosts.push({ host: withoutBrackets(host), port: Number(port) })
  }
  return { ...hosts[0]!, otherHosts: hosts.slice(1) }
}

export function isPem(text: string): boolean {
  return text.includes('-----BEGIN ')
}

export function problemsOfServer(server: Server): Problem[] {
  const problems: Problem[] = []
  const { keys } = server
  const hosts = [server, ...server.otherHosts]
  if (hosts.length > MAX_HOSTS || hosts.some(({ host }) => !/^[\w.:%-]+$/.test(host))) {
    const message = `must have a host name or IP address, or up to ${MAX_HOSTS} as in a,b:5433; no Unix socket`
    problems.push({ key: keys.host, message })
  }
  for (const name of ['database', 'user'] as const) {
    // A NUL would end the name in the first message, and begin a parameter of the session.
    if (server[name] === '' || server[name].includes('\0')) {
      problems.push({ key: keys[name], message: `must name a ${name}, without NUL characters` })
    }
  }
  for (const name of CREDENTIALS) {
    const text = server[name]
    if (text !== undefined && !isPem(text) && !posix.isAbsolute(text)) {
      problems.push({ key: keys[name], message: 'must be an absolute path, or text in PEM' })
    }
  }
  const { sslMode, rootCertificate } = server
  const isLax = sslMode === 'prefer' || sslMode === 'allow'
  if (problems.length === 0 && rootCertificate !== undefined && isLax) {
    const message = `would not be checked in the mode ${sslMode}: set ${keys.sslMode} to verify-full or verify-ca`
    problems.push({ key: keys.rootCertificate, message })
  }
  return problems
}

/** Returns the hosts and the folders that the connector uses, which the operator must allow. */
export function locationsOfServer(server: Server): Location[] {
  const folders = CREDENTIALS.flatMap((name) => {
    const text = server[name]
    if (text === undefined || isPem(text)) return []
    return [{ key: server.keys[name], folder: posix.dirname(text) }]
  })
  const hosts = [server, ...server.otherHosts]
  return [...hosts.map(({ host, port }) => ({ key: server.keys.host, host, port })), ...folders]
}
