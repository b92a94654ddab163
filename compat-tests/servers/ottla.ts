import { existsSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { BrokerProcess } from './broker-process.ts'
import { freePort } from './readiness.ts'
import type { Settings } from './server.ts'

/** `OTTLA_MAIN` selects another build, such as an installed package. */
export const ottlaMain =
  process.env['OTTLA_MAIN'] ?? fileURLToPath(new URL('../../dist/main.js', import.meta.url))

/** Starts Ottla as a user would, with the default flush policy. */
export async function startOttla(settings: Settings, port?: number): Promise<BrokerProcess> {
  const server = ottlaProcess(settings, port ?? (await freePort()))
  await startOrCleanUp(server)
  return server
}

/** Returns a broker that is not started yet. If `settings` have listeners, one is at `port`. */
export function ottlaProcess(settings: Settings, port: number): BrokerProcess {
  if (!existsSync(ottlaMain)) throw new Error(`${ottlaMain} is missing: npm run build`)
  const folder = mkdtempSync(join(tmpdir(), 'ottla-compat-'))
  const dataDirectory = join(folder, 'data')
  return new BrokerProcess({
    kind: 'ottla',
    command: process.execPath,
    arguments: [
      ottlaMain,
      'serve',
      ...('listeners' in settings ? [] : ['--port', String(port)]),
      '--data-dir',
      dataDirectory,
      ...Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`]),
    ],
    port,
    folder,
    dataDirectory,
  })
}

export async function startOrCleanUp(server: BrokerProcess): Promise<void> {
  try {
    await server.start()
  } catch (error) {
    await server.dispose()
    throw error
  }
}
