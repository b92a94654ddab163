import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { HOST } from '../host.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { keyLinesOf } from './surface.ts'

/**
 * The default of each key. "Broker", "Topic" and "Group" have all keys of their kind. A place such
 * as "256 MiB" has only those whose default is another one in a container of that size.
 */
export type Defaults = Readonly<Record<string, Readonly<Record<string, string>>>>

const SIZES_MIB = [256, 512, 1_024]
/** In a container of this size, no default follows from the memory. */
const AMPLE_MIB = 4_096
const NODES = {
  '': [],
  ' with --memory and a service': ['--memory', '--set=ottla.schema.registry.port=0'],
}

export async function defaultsOf(main: string): Promise<Defaults> {
  const defaults: Record<string, Record<string, string>> = {}
  for (const { kind, key, facts } of await keyLinesOf(main)) {
    defaults[kind] ??= {}
    defaults[kind][key] = /; default ([^;]*)/.exec(facts)![1]!
  }
  for (const [node, options] of Object.entries(NODES)) {
    const ample = await inContainer(main, AMPLE_MIB, options)
    for (const mib of SIZES_MIB) {
      const found = Object.entries(await inContainer(main, mib, options))
      defaults[`${mib} MiB${node}`] = Object.fromEntries(
        found.filter(([key, value]) => value !== ample[key]),
      )
    }
  }
  return defaults
}

/** Returns the values of the keys that nobody has set, as a running node describes them. */
async function inContainer(main: string, mib: number, options: string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-defaults-'))
  const machine = `import os from 'node:os'; import { syncBuiltinESMExports } from 'node:module'
    os.totalmem = () => 2 ** 34; syncBuiltinESMExports(); process.constrainedMemory = () => ${mib * 2 ** 20}`
  const variables = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(machine)}` }
  const serve = ['serve', '--host', HOST, '-p', '0', '--set=node.id=0', ...options]
  const node = new OttlaProcess(serve, folder, variables, main)
  try {
    const [address = ''] = (await node.ready()).addresses
    const get = ['config', 'get', '--broker', '0', '--all', '-o', 'json', '-b', address]
    const entries = JSON.parse((await new OttlaProcess(get, folder, {}, main).end()).stdout)
    const unset = entries.filter(({ from }) => from === 'default')
    return Object.fromEntries(unset.map(({ key, value }) => [key, String(value)]))
  } finally {
    node.process.kill()
    await node.end()
    rmSync(folder, { recursive: true })
  }
}

/** Returns a line for each default that has changed, unless `changelog` names its key. */
export function unnamedChanges(recorded: Defaults, present: Defaults, changelog: string): string[] {
  return Object.entries(recorded).flatMap(([place, values]) => {
    const isOfContainer = place.includes('MiB')
    return Object.keys(isOfContainer ? recorded['Broker']! : values).flatMap((key) => {
      const [was, is] = [values[key], present[place]?.[key]].map((it) => it ?? 'the usual one')
      const isNamed = ['`', '='].some((end) => changelog.includes(`\`${key}${end}`))
      if (was === is || isNamed) return []
      return `${place}: the default of ${key} was ${was}, and is ${is}`
    })
  })
}
