import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { onLoopback } from '../test/cloud-sdks.ts'
import { stopped } from './processes.ts'

export interface NodeServer {
  readonly name: string
  readonly url: URL
  readonly pid: number
  stop(): Promise<void>
}

/** Runs Node with these arguments. `ready` finds the URL in a line of the output. */
export async function startNodeServer(
  name: string,
  words: string[],
  ready: RegExp,
  env = {},
): Promise<NodeServer> {
  const child = spawn(process.execPath, words, {
    env: { ...process.env, ...env },
    // kinesis-local warns of each request that keeps it busy.
    stdio: ['ignore', 'pipe', name === 'kinesis-local' ? 'ignore' : 'inherit'],
  })
  try {
    for await (const line of createInterface(child.stdout)) {
      const url = ready.exec(line)?.[1]
      if (url === undefined) continue
      return { name, url: onLoopback(url), pid: child.pid!, stop: () => stopped(child) }
    }
    throw new Error(`${name} did not start`)
  } catch (error) {
    await stopped(child)
    throw error
  } finally {
    child.stdout.resume()
  }
}
