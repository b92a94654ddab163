import childProcess from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { startAskedProcess } from '../../../src/env/node/process/asked-process.ts'
import { startChild } from '../../../src/env/node/process/child-process.ts'
import { startBareThread, threadsOf } from '../../../src/env/node/process/thread.ts'

/** Node's watch mode gives this variable to the program that it runs. */
function asIfWatched(): void {
  vi.stubEnv('WATCH_REPORT_DEPENDENCIES', '1')
  onTestFinished(() => void vi.unstubAllEnvs())
}

it('brokers in turn share one process for their schemas, also under node --watch', async () => {
  asIfWatched()
  const spawn = vi.spyOn(childProcess, 'spawn')
  onTestFinished(() => spawn.mockRestore())
  for (const name of ['a', 'b', 'c']) {
    const schema = { type: 'record', name: 'Order', fields: [{ name, type: 'int' }] }
    await using broker = await startBroker({ schemaRegistry: name === 'c' })
    await broker.produce('orders', [{ value: { [name]: 1 } }], { valueSchema: { schema } })
    expect((await broker.records('orders'))[0].json()).toEqual({ [name]: 1 })
    if (broker.schemaRegistryUrl === undefined) continue
    const answer = await fetch(`${broker.schemaRegistryUrl}/subjects/counts/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema: '"int"' }),
    })
    expect(await answer.json()).toMatchObject({ id: 2 })
  }
  // The worker of an earlier test may still be there.
  expect(spawn.mock.calls.length).toBeLessThanOrEqual(1)
})

it('under node --watch, the first message of a child or a thread is its own', async () => {
  asIfWatched()
  const folder = mkdtempSync(join(tmpdir(), 'ottla-watch-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [script, logFile] = [join(folder, 'child.cjs'), join(folder, 'log')]
  const code = `const port = require('node:worker_threads').parentPort
    port ? port.postMessage('own') : process.send('own', () => process.exit())`
  writeFileSync(script, code)
  const bare = startBareThread(script)
  const first = await Promise.all([
    new Promise((heard) => startChild({ script, args: [], env: process.env, logFile, heard })),
    new Promise((heard, failed) => threadsOf(script)(heard, failed)),
    once(bare, 'message').then(([message]) => message),
  ])
  expect(first).toEqual(['own', 'own', 'own'])
  const asked = startAskedProcess('broker-process.js')
  onTestFinished(asked.release)
  expect(await asked.ask({ options: {} })).toHaveProperty('result')
})
