import { expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { requireChosenProtocols } from '../../../src/launch/chosen-protocols.ts'

const MAP = 'listener.security.protocol.map'
const QUORUM = { 'controller.listener.names': 'CONTROLLER' }
const KAFKAS_MAP = 'PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL'

const configOf = (listeners: string, more: object) =>
  new BrokerConfig(
    Object.entries({ listeners, ...more }).map(([key, value]) => ({ key, value, source: 'test' })),
  )

it.each([
  ['SASL_SSL://:1,CONTROLLER://:2', QUORUM, 'CONTROLLER:SASL_SSL'],
  ['SSL://localhost:1,CONTROLLER://localhost:2', QUORUM, 'CONTROLLER:SSL'],
  ['CLIENTS://:1', { [MAP]: 'CLEINTS:SASL_SSL' }, 'CLEINTS:SASL_SSL,CLIENTS:SASL_SSL'],
  ['A://:1,B://:2,C://:3', { [MAP]: 'A:SSL' }, 'A:SSL,B:SSL,C:SSL'],
  ['SECURE://:1', { 'ssl.keystore.location': 'key.pem' }, 'SECURE:SSL'],
  ['OUT://:1', { 'listener.name.out.plain.sasl.jaas.config': 'M required;' }, 'OUT:SASL_PLAINTEXT'],
])('refuses a listener without a protocol in %s with %j', (listeners, more, mend) => {
  expect(() => requireChosenProtocols(configOf(listeners, more))).toThrow(`Set ${MAP}=${mend},`)
  expect(() => requireChosenProtocols(configOf(listeners, { ...more, [MAP]: mend }))).not.toThrow()
})

it.each([
  ['HOST://:1,INTERNAL://:2,CONTROLLER://:3', QUORUM],
  ['HOST://:1,CONTROLLER://:3', { ...QUORUM, [MAP]: KAFKAS_MAP }],
  ['HOST://:1', { 'ottla.eventhubs.port': '2' }],
  ['SASL_SSL://:1,CONTROLLER://:2', { ...QUORUM, [MAP]: 'controller:plaintext' }],
  ['SASL_SSL://:1,PLAINTEXT://:2', {}],
  ['PLAINTEXT://:1,CONTROLLER://:2', { ...QUORUM, 'sasl.enabled.mechanisms': 'PLAIN' }],
])('takes %s with %j', (listeners, more) => {
  expect(() => requireChosenProtocols(configOf(listeners, more))).not.toThrow()
})

it('refuses users and TLS that no listener has', async () => {
  const properties = { listeners: 'PLAINTEXT://127.0.0.1:0' }
  const users = [{ username: 'ann', password: 'secret' }]
  await expect(startBroker({ users, properties })).rejects.toThrow('Add PLAINTEXT:SASL_PLAINTEXT')
  await expect(startBroker({ tls: true, properties })).rejects.toThrow('tls has no effect')
  const mutual = startBroker({ properties: { 'ssl.client.auth': 'required' } })
  await expect(mutual).rejects.toThrow('Add PLAINTEXT:SSL')
})
