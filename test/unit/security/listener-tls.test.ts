import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { ListenerTls } from '../../../src/security/listener-tls.ts'

const stored = (name: string) => readFileSync(new URL(`stores/${name}`, import.meta.url))

/** Resolves to the outcome of `work`, and to whether other work has had a turn before that. */
async function watched<Value>(work: Promise<Value>) {
  let tookTurns = false
  setImmediate(() => {
    tookTurns = true
  })
  const outcome = await work.catch((error: Error) => error.message)
  return { outcome, tookTurns }
}

test('a store is opened while other work goes on, and again only when it has changed', async () => {
  const files = new Map([
    ['keys', 'modern.p12'],
    ['trusted', 'trust.p12'],
  ])
  const config = BrokerConfig.of({
    'ssl.keystore.location': 'keys',
    'ssl.keystore.password': 'ottla-secret',
    'ssl.truststore.location': 'trusted',
    'ssl.truststore.password': 'ottla-secret',
  })
  const tls = new ListenerTls(config, (path) => stored(files.get(path)!), 'SSL')
  const opensOnce = async () => {
    const { outcome, tookTurns } = await watched(tls.settings())
    expect(tookTurns).toBe(true)
    expect(await watched(tls.settings())).toEqual({ outcome, tookTurns: false })
    return outcome
  }
  const first = await opensOnce()
  files.set('keys', 'ec.p12')
  expect(await opensOnce()).not.toEqual(first)
  files.set('keys', 'umlaut.p12')
  expect(await opensOnce()).toContain('the password is wrong')
  config.setDynamic('broker', new Map([['listener.name.ssl.ssl.keystore.password', 'geheimß1€🔑']]))
  expect(await opensOnce()).toHaveProperty('identity')
})
