import net from 'node:net'
import { describe, expect, test } from 'vitest'
import { HostNames } from '../../../src/env/node/net/host-names.ts'

const LOCAL = [{ address: '127.0.0.1', family: 4 }]

describe('host names', () => {
  test('a name blocks the resolver only once, however often it is requested', async () => {
    const requested: string[] = []
    const names = new HostNames((host) => {
      requested.push(host)
      return host === 'gone' ? new Promise(() => {}) : Promise.resolve(LOCAL)
    })
    for (let retry = 0; retry < 10; retry++) names.addressesOf('gone')
    expect(await names.addressesOf('here')).toEqual(LOCAL)
    expect(requested).toEqual(['gone', 'here'])
  })

  test('a known host can be resolved while the resolver does not respond', async () => {
    let isSilent = false
    const names = new HostNames(
      () => (isSilent ? new Promise(() => {}) : Promise.resolve(LOCAL)),
      10,
    )
    await names.addressesOf('here')
    isSilent = true
    expect(await names.addressesOf('here')).toEqual(LOCAL)
  })

  test('a host that has moved resolves to its new address', async () => {
    const addresses = [LOCAL, [{ address: '127.0.0.2', family: 4 }]]
    const names = new HostNames(async () => addresses.shift() ?? [])
    await names.addressesOf('here')
    expect(await names.addressesOf('here')).toEqual([{ address: '127.0.0.2', family: 4 }])
  })

  test('a name that no longer exists fails, although it was known', async () => {
    const responses = [Promise.resolve(LOCAL), Promise.reject(new Error('ENOTFOUND'))]
    const names = new HostNames(() => responses.shift() ?? Promise.resolve([]))
    await names.addressesOf('here')
    await expect(names.addressesOf('here')).rejects.toThrow('ENOTFOUND')
  })

  test('a socket can use the lookup, with one address or with all', async () => {
    const server = net.createServer((socket) => socket.end()).listen(0, '127.0.0.1')
    await new Promise((resolve) => server.once('listening', resolve))
    const address = server.address()
    const port = typeof address === 'object' && address !== null ? address.port : 0
    const names = new HostNames(async () => LOCAL)
    for (const autoSelectFamily of [true, false]) {
      const { lookup } = names
      const socket = net.connect({ host: 'a-name', port, lookup, autoSelectFamily })
      await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject))
      socket.destroy()
    }
    server.close()
  })
})
