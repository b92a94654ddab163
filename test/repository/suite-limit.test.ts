import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runSuite } from '../../compat-tests/runner/run-suite.ts'
import { toolsFolder } from '../../compat-tests/runner/toolchains.ts'

/** Runs a suite with a limit of 10 minutes in virtual time. It reports a check every 6, and ends. */
async function failuresOf(outcomes: boolean[]) {
  const name = `limit-${process.pid}`
  const log = join(toolsFolder, `${name}.log`)
  mkdirSync(toolsFolder, { recursive: true })
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => {
    vi.useRealTimers()
    server.close()
    rmSync(log, { force: true })
  })
  const { port } = server.address() as AddressInfo
  const echo = `net.connect(${port}, '127.0.0.1').pipe(process.stdout)`
  const program = { command: process.execPath, parameters: ['-e', echo] }
  const suite = { name, what: name, limitMinutes: 10, prepare: () => program }
  const result = runSuite(suite, program)
  const [socket] = (await once(server, 'connection')) as [Socket]
  for (const [index, passed] of outcomes.entries()) {
    const line = JSON.stringify({ area: 'network', test: `${index}`, passed, message: 'wrong' })
    socket.write(`${line}\n`)
    while (!existsSync(log) || !readFileSync(log, 'utf8').includes(line)) await pause(5)
    vi.advanceTimersByTime(6 * 60_000)
  }
  socket.end()
  // Further lines are standard error, where the shell may report the signal before it is killed.
  const failures = (await result).tests.filter(({ passed }) => !passed)
  return failures.map(({ message }) => message!.split('\n')[0])
}

it('a suite may outlast its limit while its checks pass', async () => {
  expect(await failuresOf([true, true])).toEqual([])
})

it('a failed check does not put off the limit', async () => {
  expect(await failuresOf([true, false])).toEqual(['wrong', 'no check has passed for 10 minutes'])
})
