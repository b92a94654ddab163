// Each test imitates one trait of Yarn, Bun or Deno. `compat-tests/run runtimes` has the real ones.
import { ChildProcess } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import os from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { copyFile } from '../../../src/env/node/disk/copy-file.ts'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { startChild } from '../../../src/env/node/process/child-process.ts'
import { startJobProcess } from '../../../src/env/node/process/job-process.ts'
import { startWorker } from '../../../src/env/node/process/worker-process.ts'
import { syncFolder } from '../../../src/env/node/stores/file-folders.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'

const scratch = fs.mkdtempSync(join(os.tmpdir(), 'ottla-runtimes-'))
afterAll(() => fs.rmSync(scratch, { recursive: true }))
afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

function written(name: string, text: string): string {
  fs.writeFileSync(join(scratch, name), text)
  return join(scratch, name)
}

function notImplemented(): never {
  throw new Error('Method not implemented.')
}

describe("Yarn's Plug'n'Play", () => {
  it.runIf(process.platform !== 'win32')(
    'gets every sync, though its handles have none',
    async () => {
      const { open } = fs.promises
      const lacking = { sync: notImplemented, datasync: notImplemented, utimes: notImplemented }
      vi.spyOn(fs.promises, 'open').mockImplementation(async (...given) =>
        Object.assign(await open(...given), lacking),
      )
      syncBuiltinESMExports()
      const fsync = vi.spyOn(fs, 'fsync')
      await new NodeDisk().replaceWhole(join(scratch, 'whole'), Buffer.from('tea'))
      await copyFile(join(scratch, 'whole'), join(scratch, 'copy'))
      await syncFolder(scratch)
      // The replaced file, its directory, the copy and the folder.
      expect(fsync).toHaveBeenCalledTimes(4)
    },
  )

  it('has its hook in workers and jobs', async () => {
    const hook = written('hook.cjs', `require('fs').writeSync(2, 'hooked'); process.exit(1)`)
    const modules = process.getBuiltinModule('node:module')
    Object.assign(modules, { findPnpApi: () => ({ resolveRequest: () => hook }) })
    onTestFinished(() => void Reflect.deleteProperty(modules, 'findPnpApi'))
    const outcome = await new Promise((done) => {
      const worker = startWorker('schema-worker.js', {
        heapMegabytes: 64,
        heard: done,
        failed: done,
      })
      onTestFinished(worker.end)
    })
    expect(String(outcome)).toContain('hooked')
    const options = { title: 'test', maxMemoryBytes: 2 ** 28, heard: () => undefined }
    const job = startJobProcess('sql-worker.js', options)
    onTestFinished(job.kill)
    expect((await job.ended).stderr).toBe('hooked')
  })
})

it('shows the cause of a disk error that has no code', async () => {
  vi.spyOn(fs.promises, 'open').mockImplementation(notImplemented)
  const file = join(scratch, 'refused')
  await expect(new NodeDisk().replaceWhole(file, Buffer.alloc(1))).rejects.toThrow(
    `replace failed on ${file}: Method not implemented.`,
  )
})

it('shows the cause of a network error that has no code', async () => {
  vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket) {
    return this.destroy(new Error('Requires net access'))
  })
  const network = new NodeNetwork({ logger: quietLogger })
  await expect(network.connect('127.0.0.1', 1)).rejects.toThrow(
    'cannot connect to 127.0.0.1:1: Requires net access',
  )
})

it.runIf(process.platform === 'linux')(
  'makes no direct write if a runtime drops O_DSYNC',
  async () => {
    const file = new NodeDisk().open(written('pages', 'a'.repeat(4096)), 'existing')
    onTestFinished(() => file.close())
    const { openSync } = fs
    vi.spyOn(fs, 'openSync').mockImplementation((path, flags) =>
      openSync(path, typeof flags === 'number' ? flags & ~fs.constants.O_DSYNC : flags),
    )
    expect(await file.overwrite(Buffer.alloc(4096, 'b'), 0)).toBe(false)
  },
)

it('uses a worker whose channel has no ref and no unref, as in Bun', () => {
  const spawn = vi.spyOn(process.getBuiltinModule('node:child_process'), 'spawn')
  const ignore = () => undefined
  const worker = startWorker('schema-worker.js', {
    heapMegabytes: 64,
    heard: ignore,
    failed: ignore,
  })
  onTestFinished(worker.end)
  const child: ChildProcess = spawn.mock.results[0]!.value
  Object.assign(child.channel!, { ref: undefined, unref: undefined })
  const unref = vi.spyOn(child, 'unref')
  worker.keepProcessAlive(true)
  worker.keepProcessAlive(false)
  expect(unref).toHaveBeenCalledOnce()
})

it.runIf(process.platform !== 'win32')(
  'reports the exit code of a child that it has stopped, as in Deno',
  async () => {
    // Deno takes a child for killed as soon as `kill` was called.
    const { kill } = ChildProcess.prototype
    vi.spyOn(ChildProcess.prototype, 'kill').mockImplementation(function (
      this: ChildProcess,
      name,
    ) {
      this.emit('exit', null, name)
      return kill.call(this, name)
    })
    const code = `process.on('SIGTERM', () => process.exit(3)).on('message', () => {}).send('up')`
    const child = startChild({
      script: written('child.cjs', code),
      args: [],
      env: {},
      logFile: join(scratch, 'child.log'),
      heard: () => child.signal('SIGTERM'),
    })
    expect(await child.exited).toEqual({ code: 3, signal: null })
  },
)

it('notices the end of children whose channel never closes, as in Deno', {
  tags: 'system',
}, async () => {
  const { emit } = ChildProcess.prototype
  vi.spyOn(ChildProcess.prototype, 'emit').mockImplementation(function (
    this: ChildProcess,
    event,
    ...given
  ) {
    return event !== 'close' && emit.call(this, event, ...given)
  })
  const spawn = vi.spyOn(process.getBuiltinModule('node:child_process'), 'spawn')
  const heard = () => undefined
  const failure = new Promise((failed) => {
    startWorker('schema-worker.js', { heapMegabytes: 64, heard, failed })
  })
  spawn.mock.results[0]!.value.kill('SIGKILL')
  const job = startJobProcess('sql-worker.js', { title: 'test', maxMemoryBytes: 2 ** 28, heard })
  job.kill()
  expect(await job.ended).toMatchObject({ how: 'SIGKILL' })
  expect(String(await failure)).toContain('schema-worker.js ended with SIGKILL')
})
