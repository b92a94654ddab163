/** The address and login of a server. This file loads no driver, so definitions may import it. */
import { posix } from 'node:path'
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

export interface Server {
  readonly host: string
  readonly port: number
  readonly database: string
  readonly user: string
  readonly password: string | undefined
  readonly sslMode: SslMode
  /** Each certificate and the key is text in PEM, or the absolute path of a file. */
  readonly rootCertificate?: string | undefined
  readonly certificate?: string | undefined
  readonly key?: string | undefined
  readonly keyPassword?: string | undefined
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

export function isPem(text: string): boolean {
  return text.includes('-----BEGIN ')
}

export function problemsOfServer(server: Server): Problem[] {
  const problems: Problem[] = []
  const { keys } = server
  if (!/^[\w.:%-]+$/.test(server.host)) {
    const message = 'must be one host name or IP address, without a port; no Unix socket'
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
  return problems
}

/** Returns the host and the folders that the connector uses, which the operator must allow. */
export function locationsOfServer(server: Server): Location[] {
  const folders = CREDENTIALS.flatMap((name) => {
    const text = server[name]
    if (text === undefined || isPem(text)) return []
    return [{ key: server.keys[name], folder: posix.dirname(text) }]
  })
  return [{ key: server.keys.host, host: server.host, port: server.port }, ...folders]
}
