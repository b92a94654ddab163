// What several rows are compared with, and the HTTP client that they share.
import { equal } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { createRequire } from 'node:module'
import { text } from 'node:stream/consumers'
import { ToolchainMissing } from '../../compat-tests/runner/toolchains.ts'
import { inChunks } from '../../src/base/in-chunks.ts'
import { startBaseline } from '../processes.ts'
import { loopMs, serverMs } from './cpu.ts'
import { orderLines } from './inputs.ts'
import type { Input, Turn } from './row.ts'
import type { Stage } from './stage.ts'

// With a timeout, an agent closes an idle connection before its server does.
const agent = new Agent({ keepAlive: true, timeout: 120_000 })

/** Resolves to the body of a response that reports success. */
export function call(method: string, url: string, body?: string, headers = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { method, agent, headers: { 'content-type': 'application/json', ...headers } }
    request(url, options, (response) =>
      text(response).then((answer) => {
        if (response.statusCode! < 300) resolve(answer)
        else reject(new Error(`${method} ${url}: ${response.statusCode} ${answer}`))
      }, reject),
    )
      .on('error', reject)
      .end(body)
  })
}

/** Calls `act` for each item, with so many calls in flight. */
export async function eachOf<T>(
  items: readonly T[],
  atOnce: number,
  act: (item: T) => Promise<unknown>,
): Promise<void> {
  const left = items.values()
  const work = async () => {
    for (const item of left) await act(item)
  }
  await Promise.all(Array.from({ length: atOnce }, work))
}

export interface Posts {
  readonly bodies: readonly string[]
  readonly inFlight: number
  readonly records: number
}

export const singlePosts = ({ count, atOnce }: Input): Posts => ({
  bodies: orderLines(count),
  inFlight: atOnce,
  records: count,
})

export const batchPosts = ({ count, atOnce }: Input): Posts => ({
  bodies: inChunks(orderLines(count), atOnce).map((lines) => `[${lines}]`),
  inFlight: 1,
  records: count,
})

/** Resolves to the server's CPU time. Its responses must say that it has stored all records. */
export async function postMs(server: { pid: number }, url: string, posts: Posts): Promise<number> {
  let stored = 0
  const ms = await serverMs([server], () =>
    eachOf(posts.bodies, posts.inFlight, async (body) => {
      const answer = JSON.parse(await call('POST', url, body))
      stored += answer.stored
    }),
  )
  equal(stored, posts.records)
  return ms
}

export const BARE_NODE = 'bare Node parses the same JSON from HTTP'

export async function bareNode(stage: Stage, postsOf: (input: Input) => Posts): Promise<Turn> {
  const sink = stage.running(await startBaseline('json-sink'))
  return (input) => postMs(sink, `http://${sink.host}:${sink.port}/`, postsOf(input))
}

export const JSON_FLOOR = '`JSON.parse` and `JSON.stringify`'

export function jsonFloor(stage: Stage): Turn {
  return async ({ count }) => {
    const bytes = readFileSync(stage.file(count))
    let lines = 0
    const ms = loopMs(() => {
      for (let at = 0; at < bytes.length; lines++) {
        const end = bytes.indexOf(10, at)
        Buffer.from(JSON.stringify(JSON.parse(bytes.toString('utf8', at, end))))
        at = end + 1
      }
    })
    equal(lines, count)
    return ms
  }
}

export function duckDbModule(): string {
  try {
    return createRequire(import.meta.url).resolve('@duckdb/node-api')
  } catch {
    throw new ToolchainMissing('@duckdb/node-api is not installed')
  }
}

/** Resolves to the CPU time of a new process in which DuckDB copies so many rows. */
export async function duckDbMs(stage: Stage, copy: string, count: number): Promise<number> {
  const program = `require(process.argv[1]).DuckDBInstance.create().then((db) => db.connect())
    .then((db) => db.run(process.argv[2])).then((done) => console.log(done.rowsChanged))`
  const ms = await stage.run(process.execPath, '-e', program, duckDbModule(), copy)
  equal(Number(readFileSync(stage.output, 'utf8')), count)
  return ms
}
