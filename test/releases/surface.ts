import { devNull } from 'node:os'
import { HOST } from '../host.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import type { Defaults } from './defaults.ts'

/** What programs may rely on in a release, besides its types. */
export interface Surface {
  /** The options of each command, separated by spaces. An X stands for the value of one. */
  readonly commands: Readonly<Record<string, string>>
  /** As `keysOf` returns them. */
  readonly keys: readonly string[]
  readonly defaults: Defaults
  /** For each port, such as "GET /subjects/1/versions". */
  readonly routes: Readonly<Record<PortName, readonly string[]>>
  /** The names that each module of the package exports. */
  readonly exports: Readonly<Record<string, readonly string[]>>
}

export type PortName = 'admin' | 'metrics' | 'registry' | 'console'

/** Returns the keys that `ottla config keys` lists. `facts` is the text in parentheses. */
export async function keyLinesOf(main: string) {
  const { stdout } = await new OttlaProcess(['config', 'keys'], '.', {}, main).end()
  return stdout.split(/^(?=\w+ keys$)/m).flatMap((section) => {
    const [kind = ''] = section.split(' ', 1)
    const lines = [...section.matchAll(/^ {2}(\S+) \((.+)\)$/gm)]
    return lines.map(([, key = '', facts = '']) => ({ kind, key, facts }))
  })
}

/** Returns lines such as "Topic retention.ms long". */
export async function keysOf(main: string): Promise<string[]> {
  const lines = await keyLinesOf(main)
  return lines.map(({ kind, key, facts }) => `${kind} ${key} ${/\w+/.exec(facts)}`)
}

const UNKNOWN = '--no-such-option'

/**
 * Returns the complaint if the command, or one of its options, is not understood. Commands read
 * their options in order, and do nothing if one is unknown: here that has to be the last one.
 */
export async function complaintAbout(
  main: string,
  command: string,
  options: string,
): Promise<string | undefined> {
  // Node itself opens the file of this option, wherever the option stands.
  const given = options
    .replace('--env-file X', `--env-file ${devNull}`)
    .replace('--search X', '--search qqq')
  const argv = `${command} ${given} ${UNKNOWN}`.split(/ +/)
  const program = command === 'run' ? ['--', 'true'] : []
  const { stderr } = await new OttlaProcess([...argv, ...program], '.', {}, main).end()
  // `help` searches for the words behind its option.
  const expected = command === 'help' ? `has "qqq ${UNKNOWN}"` : `unknown option ${UNKNOWN}`
  return stderr.includes(expected) ? undefined : stderr
}

/** A broker and a console with all HTTP ports. */
export async function openPorts(main: string) {
  const ports = ['ottla.metrics.port', 'ottla.schema.registry.port'].map((key) => `--set=${key}=0`)
  const serve = ['serve', '--memory', '--host', HOST, '-p', '0', '--admin-port', '0', ...ports]
  const broker = new OttlaProcess([...serve, '-t', '1'], '.', {}, main)
  const [ready] = await broker.prints(/^\{.*"msg":"ready"\}$/m)
  const { addresses, admin, metrics, schemaRegistry } = JSON.parse(ready)
  const web = new OttlaProcess(['console', '--port', '0', '-b', addresses[0]], '.', {}, main)
  const [page] = await web.prints(/http:\/\/[\d.]+:\d+/)
  const urls: Record<PortName, string> = { admin, metrics, registry: schemaRegistry, console: page }
  const send = async (port: PortName, route: string) => {
    const [method = '', path = ''] = route.split(' ')
    const body = method === 'POST' || method === 'PUT' ? '{"timeoutMs":0}' : null
    const response = await fetch(new URL(path, urls[port]), { method, body })
    return `${response.status} ${(await response.text()).replaceAll(path, '')}`
  }
  return {
    /**
     * A route may well refuse the request, but not in the way in which its port refuses an unknown
     * one.
     */
    async has(port: PortName, route: string): Promise<boolean> {
      const response = await send(port, route)
      return !response.startsWith('405') && response !== (await send(port, 'GET /no/such/route'))
    },
    async close(): Promise<void> {
      for (const each of [web, broker]) each.process.kill('SIGKILL')
      await Promise.all([web.end(), broker.end()])
    },
  }
}
