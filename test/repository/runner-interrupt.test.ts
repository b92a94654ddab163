import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { root } from '../../compat-tests/runner/checkout.ts'
import { endGroup } from '../../compat-tests/runner/command.ts'

it.each(['SIGINT', 'SIGTERM'] as const)('%s ends the runner during a download', async (signal) => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  // This go never finishes, and tells the test that it has started.
  const folder = mkdtempSync(join(tmpdir(), 'ottla-slow-go-'))
  const go = `#!/bin/sh\nexec "${process.execPath}" -e "net.connect(${port}, '127.0.0.1')"\n`
  writeFileSync(join(folder, 'go'), go, { mode: 0o755 })
  const words = ['compat-tests/runner/run.ts', '--prepare', 'franz-go']
  const runner = spawn(process.execPath, words, {
    cwd: root,
    detached: true,
    env: { ...process.env, PATH: `${folder}:${process.env['PATH']}` },
  })
  onTestFinished(() => {
    endGroup(runner.pid, 'SIGKILL')
    server.close()
    rmSync(folder, { recursive: true })
  })
  await once(server, 'connection')
  endGroup(runner.pid, signal)
  const ended = once(runner, 'exit').then(([, by]) => by)
  const printed = once(runner.stdout, 'data').then(String)
  expect(await Promise.race([ended, printed])).toBe(signal)
})
