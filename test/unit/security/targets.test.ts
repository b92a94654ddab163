import { describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { Targets } from '../../../src/security/targets.ts'

// Nothing here is resolved or dialled.

const strict = new Targets([])
const open = new Targets(['loopback', 'private', '0.0.0.0/0', '::/0'])

function targetsOf(settings: Record<string, string>): Targets {
  const entries = Object.entries(settings).map(([key, value]) => ({ key, value, source: 'test' }))
  return Targets.of(new BrokerConfig(entries))
}

describe('the addresses of webhooks', () => {
  it.each([
    ...['169.254.169.254', '169.254.0.1', '::ffff:169.254.169.254', '::ffff:a9fe:a9fe'],
    ...['64:ff9b::a9fe:a9fe', '64:ff9b:1::169.254.169.254', '2002:a9fe:a9fe::1', 'fe80::1'],
    ...['FD00:EC2:0::254', '100.100.100.200', '168.63.129.16', '192.0.0.192'],
  ])('never include %s', (address) => {
    expect(open.refuseAddress(address)).toMatch(/link-local or metadata/)
  })

  it.each([
    ...['0.0.0.0', '::', '::ffff:0.0.0.0', '224.0.0.1', 'ff02::1', '255.255.255.255'],
    ...['::127.0.0.1', '::ffff:0:7f00:1', '64:ff9b:1:7f00:0:100::', '2001:0:1::1'],
    ...['fe80::1%eth0', 'no address', ''],
  ])('never include %s, which is no host', (address) => {
    expect(open.refuseAddress(address)).toMatch(/address/)
  })

  it.each([
    ...['127.0.0.1', '127.255.0.9', '::1', '::ffff:127.0.0.1', '64:ff9b::7f00:1'].map((address) => [
      address,
      'loopback',
    ]),
    ...['10.0.0.1', '172.31.255.255', '192.168.1.1', '100.64.0.1', 'fd12::1', '2002:a00:1::'].map(
      (address) => [address, 'private'],
    ),
  ])('include %s only if %s is allowed', (address, kind) => {
    expect(strict.refuseAddress(address)).toContain(`is a ${kind} address`)
    expect(new Targets([kind]).refuseAddress(address)).toBeUndefined()
    const other = new Targets([kind === 'private' ? 'loopback' : 'private'])
    expect(other.refuseAddress(address)).toContain('ottla.webhooks.allowed.networks')
  })

  it.each(['172.32.0.1', '11.0.0.1', '::ffff:11.0.0.1', '64:ff9b::b00:1', '2a00::1'])(
    'include the public %s',
    (address) => expect(strict.refuseAddress(address)).toBeUndefined(),
  )

  it('include a network that is named, and no more', () => {
    const some = new Targets(['10.1.0.0/16', 'fd00:1::7'])
    const addresses = ['10.1.255.255', '::ffff:10.1.0.0', 'fd00:1::7', '10.2.0.0', 'fd00:1::8']
    const allowed = addresses.map((address) => some.refuseAddress(address) === undefined)
    expect(allowed).toEqual([true, true, true, false, false])
  })

  it.each([
    ...['http://0x7f.1/', 'http://2130706433/', 'http://[::ffff:7f00:1]/', 'http://LOCALHOST./'],
    ...['https://app.localhost/', 'http://0251.0376.0251.0376/', 'http://0/'],
  ])('are read from the URL %s', (url) => {
    expect(strict.refuseUrl(url)).toMatch(/address/)
  })

  it('of other names are left to the connection', () => {
    expect(strict.refuseUrl('https://receiver.example/hook')).toBeUndefined()
  })

  it('include local ones while the broker listens only on loopback', () => {
    const refuses = (listeners: string) => targetsOf({ listeners }).refuseAddress('127.0.0.1')
    expect(refuses('PLAINTEXT://127.0.0.1:9092,SSL://localhost:9093')).toBeUndefined()
    expect(refuses('PLAINTEXT://127.0.0.1:9092,SSL://:9093')).toMatch(/loopback/)
    const allowing = {
      listeners: 'PLAINTEXT://:9092',
      'ottla.webhooks.allowed.networks': 'private',
    }
    expect(targetsOf(allowing).refuseAddress('10.0.0.1')).toBeUndefined()
    expect(() => targetsOf({ 'ottla.webhooks.allowed.networks': 'private, 10.0.0.0/33' })).toThrow(
      /10.0.0.0\/33", which is not/,
    )
  })
})
