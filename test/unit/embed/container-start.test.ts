import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { root } from '../../repository/sources.ts'

const PROGRAM = `
  const { OttlaContainer } = require('ottla/testcontainers')
  new OttlaContainer('ottla').start().catch(({ message }) => console.log(message))`

it('a container whose port is taken is tried again, and fails with that cause', {
  tags: 'system',
}, async () => {
  const containers = new Set<string>()
  let created = 0
  /** Answers as a Docker engine on which every port is taken. */
  function answer(method = '', path = ''): [number, object] {
    const [, id = '', action] = /\/containers\/(\w+)\/?(\w*)/.exec(path) ?? []
    if (id === '') return [200, { OperatingSystem: 'Linux' }]
    if (id === 'json') return [200, []]
    if (id === 'create') {
      containers.add(`c${++created}`)
      return [201, { Id: `c${created}` }]
    }
    if (!containers.has(id)) return [404, { message: 'No such container' }]
    if (method === 'DELETE') containers.delete(id)
    return action === 'start' ? [500, { message: 'port is already allocated' }] : [200, {}]
  }
  const engine = createServer(({ method, url }, response) => {
    const [status, body] = answer(method, url)
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
  })
  await once(engine.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void engine.close())
  const env = {
    DOCKER_HOST: `tcp://127.0.0.1:${(engine.address() as AddressInfo).port}`,
    TESTCONTAINERS_RYUK_DISABLED: 'true',
    // A file in the real home could name another engine.
    HOME: import.meta.dirname,
  }
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', PROGRAM], {
    cwd: root,
    env,
  })
  expect(stdout).toContain('port is already allocated')
  expect([created, containers.size]).toEqual([5, 0])
})
