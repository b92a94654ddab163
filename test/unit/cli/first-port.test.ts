import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { endpointIn } from '../../../src/cli/commands/first-port.ts'
import { loadConfig } from '../../../src/cli/load-config.ts'
import { parseServe } from '../../../src/cli/parse-serve.ts'
import { listenersOf } from '../../../src/config/listeners.ts'
import { freePort } from '../../start-node.ts'
import { OttlaProcess } from './process.ts'

it.each([
  '',
  '--memory',
  '--port 19092 --memory',
  '-p 19092 --data-dir /x',
  '--host=0.0.0.0 --port=19092',
  '--host ::1',
  '-p1 -p19092 --memory',
])('agrees with the configuration: ottla serve %s', (line) => {
  const words = line.split(' ').filter((word) => word !== '')
  const [{ host, port } = {}] = listenersOf(loadConfig(parseServe(words), {}, () => '').config)
  expect(endpointIn(words, { PATH: '/bin' })).toEqual({ host, port })
})

it.each([
  ['--config server.properties', {}],
  ['--set listeners=PLAINTEXT://:1', {}],
  ['--join 127.0.0.1:9092', {}],
  ['--host localhost', {}],
  ['--port 9o92', {}],
  ['--help', {}],
  ['--data-dir --help', {}],
  ['--data-dir --set listeners=PLAINTEXT://:1', {}],
  ['--memory', { KAFKA_LISTENERS: 'PLAINTEXT://:1' }],
  ['--memory', { OTTLA_DEFAULT_HOST: '0.0.0.0' }],
])('leaves it to the configuration: ottla serve %s, with %o', (line, variables) => {
  expect(endpointIn(line.split(' '), variables)).toBeUndefined()
})

it('opens the port before the program is loaded', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-first-port-'))
  try {
    for (const name of [
      'main.js',
      'node-version.js',
      'first-port.js',
      'errors.js',
      'package.json',
    ]) {
      copyFileSync(
        fileURLToPath(new URL(`../../../dist/${name}`, import.meta.url)),
        join(folder, name),
      )
    }
    const port = await freePort()
    const program = `require('node:net').connect(${port}, '127.0.0.1', () => process.exit(7))`
    writeFileSync(join(folder, 'load.js'), `module.exports = () => ${program}`)
    const argv = ['serve', '--memory', '--port', String(port)]
    const child = new OttlaProcess(argv, folder, {}, join(folder, 'main.js'))
    expect(await child.end()).toEqual({ code: 7, stdout: '', stderr: '' })
  } finally {
    rmSync(folder, { recursive: true })
  }
})
