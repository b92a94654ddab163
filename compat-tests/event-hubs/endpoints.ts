import { onLoopback } from '../../test/cloud-sdks.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'

export interface Endpoint {
  readonly program: Command
  readonly servers: string
  readonly connectionString: string
  readonly certificate?: string
}

/** Takes the address and the connection string from what the program prints. */
export async function start(...words: string[]): Promise<Endpoint> {
  const common = ['--host=127.0.0.1', '--memory', '--with=eventhubs']
  const program = new Command(process.execPath, [ottlaMain, ...words, ...common])
  const [connectionString, servers = ''] = await until('the endpoint is printed', () => {
    if (program.child.exitCode !== null) throw new Error(program.printed + program.complaints)
    return /Endpoint=sb:\/\/([^/]+)\/;\S*;(?=.*\n)/.exec(program.printed) ?? undefined
  })
  return { program, servers: onLoopback(`tcp://${servers}`).host, connectionString }
}

export function serve(...options: string[]): Promise<Endpoint> {
  return start('serve', '--port=0', '--log-format=pretty', ...options)
}

/** Starts a node with TLS and a user, which writes its certificate to the given file. */
export async function serveSecured(certificate: string, ...options: string[]): Promise<Endpoint> {
  const key = 'c2Vj+/=='
  const endpoint = await serve(`--tls-certificate=${certificate}`, `--user=ann:${key}`, ...options)
  const connectionString = endpoint.connectionString.replace('USER', 'ann').replace('PASSWORD', key)
  return { ...endpoint, connectionString, certificate }
}
