import { expect, test } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { NodeLogin } from '../../../src/security/node-login.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { frozenClock } from '../broker/server/harness.ts'

test('a store that is being written does not disconnect a node from the others', async () => {
  const [first, second] = [1, 2].map(() => selfSigned(['localhost'], Date.now()))
  let content = ''
  const clock = frozenClock()
  const login = new NodeLogin({
    config: BrokerConfig.of({ 'ssl.keystore.location': '/store.pem' }),
    clock,
    random: new NodeRandom(),
    readFile: () => Buffer.from(content),
    listener: { name: 'NODES', securityProtocol: 'SSL' },
    mechanismKey: 'sasl.mechanism.inter.broker.protocol',
  })
  const chain = async () => (await login.tlsFor('localhost'))?.identity?.certificateChain
  await expect(chain()).rejects.toThrow('ssl.keystore.location')
  content = first!.privateKey + first!.certificate
  const before = await chain()
  expect(before).toBeDefined()
  await clock.advance(61_000)
  content = second!.privateKey
  expect(await chain()).toBe(before)
  content += second!.certificate
  expect(await chain()).not.toBe(before)
})

test('changed credentials are used for the next connection, unless they cannot be read', async () => {
  const key = 'listener.name.nodes.plain.sasl.jaas.config'
  const as = (user: string) =>
    `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="p";`
  const source = 'test'
  const config = new BrokerConfig([
    { key, value: as('old'), source },
    { key: 'sasl.enabled.mechanisms', value: 'PLAIN', source },
  ])
  const login = new NodeLogin({
    config,
    clock: frozenClock(),
    random: new NodeRandom(),
    readFile: () => Buffer.alloc(0),
    listener: { name: 'NODES', securityProtocol: 'SASL_PLAINTEXT' },
    mechanismKey: 'sasl.mechanism.inter.broker.protocol',
  })
  const userAfter = async (value: string) => {
    config.setDynamic('broker', new Map([[key, value]]))
    let sent = ''
    await login.authenticate?.({
      handshake: async () => ({ errorCode: 0, mechanisms: ['PLAIN'] }),
      authenticate: async (token) => {
        sent = token.toString()
        return { errorCode: 0, errorMessage: null, authBytes: token, sessionLifetimeMs: 0 }
      },
    })
    return sent.split('\0')[1]
  }
  expect(await userAfter(as('new'))).toBe('new')
  expect(await userAfter('unreadable')).toBe('new')
})
