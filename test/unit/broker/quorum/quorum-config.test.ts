import { describe, expect, it } from 'vitest'
import { quorumPlace } from '../../../../src/broker/quorum/quorum-config.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import { listenersOf } from '../../../../src/config/listeners.ts'

function placeOf(settings: Partial<Record<BrokerKey, string>>) {
  const config = BrokerConfig.of({
    'node.id': '2',
    'process.roles': 'controller',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'CONTROLLER://:9093',
    ...settings,
  })
  return quorumPlace(config, listenersOf(config), '', 'machine')
}

describe('the address of a controller for other nodes', () => {
  it('is the advertised one', () => {
    const { endpoint } = placeOf({ 'advertised.listeners': 'CONTROLLER://c2:19093' })
    expect(endpoint).toMatchObject({ host: 'c2', port: 19_093 })
  })

  it.each(['', '0.0.0.0'])('is the name of its machine if it listens on "%s"', (host) => {
    const { endpoint } = placeOf({ listeners: `CONTROLLER://${host}:9093` })
    expect(endpoint).toMatchObject({ host: 'machine', port: 9093 })
  })

  it('is the one in controller.quorum.voters, if that names it', () => {
    const { endpoint } = placeOf({
      'advertised.listeners': 'CONTROLLER://c2:19093',
      'controller.quorum.voters': '2@voter:9093',
    })
    expect(endpoint).toMatchObject({ host: 'voter', port: 9093 })
  })
})

describe('a controller with a single bootstrap server', () => {
  const advertised = { 'advertised.listeners': 'CONTROLLER://c2:9093' }

  it.each([
    ['c2:9093', advertised],
    ['C2:9093', advertised],
    ['localhost:9093', advertised],
    ['10.0.0.2:9093', { ...advertised, listeners: 'CONTROLLER://10.0.0.2:9093' }],
    ['any-name:9093', {}],
    ['machine:9093', { 'controller.quorum.auto.join.enable': 'true' }],
  ])('begins a cluster if that may be itself: %s', (server, settings) => {
    const { voters } = placeOf({ 'controller.quorum.bootstrap.servers': server, ...settings })
    expect(voters.voters).toMatchObject([{ id: 2 }])
  })

  it.each([
    ['c1:9093', advertised],
    ['c1:9093', { listeners: 'CONTROLLER://c2:9093' }],
    ['localhost:9094', {}],
    ['c1:9093', { 'controller.quorum.auto.join.enable': 'true' }],
  ])('looks for its cluster if that is another node: %s', (server, settings) => {
    const place = placeOf({ 'controller.quorum.bootstrap.servers': server, ...settings })
    expect(place.voters.voters).toEqual([])
    expect(place.bootstrap).toHaveLength(1)
  })
})
