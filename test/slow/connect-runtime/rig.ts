import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { inject, vi } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { ANYBODY } from '../../../src/http/listener-security.ts'
import type { State } from '../../../src/services/connect/runtime/states.ts'
import { connectNode, type NodeOptions } from './node.ts'

const dist = fileURLToPath(new URL('../../../dist', import.meta.url))
const folder = mkdtempSync(join(inject('sharedFolder'), 'connect-'))
const bundles = new Map<string, Promise<string>>()

export const caller = { user: ANYBODY, address: '127.0.0.1' }

/** For tests that run at the same time, each of which has an `expect` of its own. */
export const eventually = <Value>(attempt: () => Value | Promise<Value>) =>
  vi.waitFor(attempt, { timeout: 30_000, interval: 20 })

/** Resolves to the path of a script of this folder that Node can run. */
export function bundled(name: 'worker' | 'node-process'): Promise<string> {
  const outfile = join(folder, `${name}.cjs`)
  const bundle =
    bundles.get(name) ??
    build({
      entryPoints: [fileURLToPath(new URL(`./${name}.ts`, import.meta.url))],
      define: {
        'import.meta.url': JSON.stringify(new URL('../../../src/base/x', import.meta.url)),
      },
      ...{ outfile, bundle: true, platform: 'node', logLevel: 'error' },
      external: ['@aws-sdk/*', '@duckdb/*', '*/service.ts'],
    }).then(() => outfile)
  bundles.set(name, bundle)
  return bundle
}

export async function workerScript(): Promise<string> {
  return relative(dist, await bundled('worker'))
}

export type Rig = Awaited<ReturnType<typeof startRig>>

/** A broker, and a node that runs the connectors of `plugins.ts`. */
export async function startRig(options: Pick<NodeOptions, 'settings' | 'user'> = {}) {
  const [broker, script] = await Promise.all([startBroker(), workerScript()])
  const node = await connectNode({
    servers: broker.bootstrapServers,
    script,
    user: ANYBODY,
    ...options,
  })
  const { connectors } = node
  const describe = (name: string) => connectors.describe(caller, name)
  return {
    ...node,
    broker,
    describe,
    /** It writes to the topic of its name. */
    source: (name: string, config: Record<string, string> = {}) =>
      connectors.put(caller, name, { 'connector.class': 'Numbers', topic: name, ...config }),
    /** It reads the topic of its name. */
    sink: (name: string, config: Record<string, string> = {}) =>
      connectors.put(caller, name, {
        ...{ 'connector.class': 'Lines', file: join(folder, name) },
        ...('topics.regex' in config ? config : { topics: name, ...config }),
      }),
    until: (name: string, state: State) =>
      eventually(async () => {
        const connector = await describe(name)
        assert.equal(connector.state, state, JSON.stringify(connector))
        return connector
      }),
    async offsets(name: string) {
      const offsets = await connectors.offsets(caller, name)
      return offsets.map(({ offset }) => offset['next'] ?? offset['kafka_offset'])
    },
    close: () => node.close().finally(() => broker.close()),
  }
}

/** The records that a sink has stored, or its lines about partitions that it has opened. */
export function linesOf(sink: string, kind: 'records' | 'opened' = 'records'): string[] {
  const path = join(folder, sink)
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []
  return lines.filter((line) => line.startsWith('open ') === (kind === 'opened'))
}

export const values = (...texts: string[]) => texts.map((value) => ({ value }))
export const upTo = (count: number) => Array.from({ length: count }, (_, number) => number)
export const numbersIn = async (broker: EmbeddedBroker, topic: string) =>
  (await broker.records(topic, { isolationLevel: 'read_committed' })).map((record) =>
    Number(record.value),
  )
