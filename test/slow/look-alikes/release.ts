import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { HOST } from '../../host.ts'
import { freePort } from '../../start-node.ts'
import { built, OttlaProcess } from '../../unit/cli/process.ts'

export const MAIN = resolve(process.env['OTTLA_MAIN'] ?? built)
export const library = createRequire(MAIN)('./index.js')
export const { matchers } = createRequire(MAIN)('./matchers.js')

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-look-alike-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Starts a command, which ends with the test at the latest. */
export function start(words: readonly string[], variables = {}): OttlaProcess {
  const child = new OttlaProcess(words, '.', variables, MAIN)
  onTestFinished(async () => {
    child.process.kill('SIGKILL')
    await child.end()
  })
  return child
}

/** Resolves to the output of a command that must succeed. */
export async function ottla(address: string, line: string, ...more: string[]): Promise<string> {
  const { code, stdout, stderr } = await start([...line.split(' '), ...more, '-b', address]).end()
  expect(code, stderr).toBe(0)
  return stdout
}

export async function serve(settings: object, variables = {}) {
  const keys = Object.entries({ 'log.dirs': newFolder(), ...settings })
  const node = start(['serve', ...keys.map(([key, value]) => `--set=${key}=${value}`)], variables)
  return Object.assign(node, await node.ready())
}

export async function newAddress(): Promise<string> {
  return `${HOST}:${await freePort(HOST)}`
}

/** Returns the settings of two brokers, of which node 0 is the only controller. */
export async function twoNodes(settings = {}) {
  const [first, second, quorum] = [await newAddress(), await newAddress(), await newAddress()]
  const common = {
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `0@${quorum}`,
    ...settings,
  }
  const listeners = `PLAINTEXT://${first},CONTROLLER://${quorum}`
  return [
    { 'node.id': 0, 'process.roles': 'broker,controller', listeners, ...common },
    { 'node.id': 1, 'process.roles': 'broker', listeners: `PLAINTEXT://${second}`, ...common },
  ]
}

/** Passes connections on to `target`, delays each direction, and counts the bytes that come back. */
export async function relayTo(target: string, delayMs = 0) {
  const relay = { address: await newAddress(), returnedBytes: 0 }
  const server = createServer((client) => {
    const other = connect(Number(target.split(':')[1]), HOST)
    other.on('data', ({ length }) => {
      relay.returnedBytes += length
    })
    for (const [from, to] of [
      [client, other],
      [other, client],
    ] as const) {
      from.on('data', (chunk) => setTimeout(() => to.write(chunk), delayMs))
      from.on('error', () => {}).on('close', () => setTimeout(() => to.end(), delayMs))
    }
  })
  await once(server.listen(Number(relay.address.split(':')[1]), HOST), 'listening')
  onTestFinished(() => void server.close())
  return relay
}
