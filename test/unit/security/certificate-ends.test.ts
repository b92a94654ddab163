import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { certificateEnds } from '../../../src/security/certificate-ends.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { freePort } from '../../start-node.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'

const DAY_MS = 86_400_000
const endingIn = (days: number) => selfSigned(['127.0.0.1'], Date.now() + (days - 365) * DAY_MS)

it('an expired certificate is logged and makes a node unready, until it is renewed', {
  tags: 'system',
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-expiry-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const store = join(folder, 'node.pem')
  const renew = (days: number) => writeFileSync(store, Object.values(endingIn(days)).join(''))
  renew(-1)
  const [log, port] = [[] as LogLine[], await freePort()]
  const properties = {
    listeners: 'SSL://127.0.0.1:0',
    'ssl.keystore.location': store,
    'ottla.ssl.reload.interval.ms': 100,
    'ottla.metrics.port': port,
  }
  const broker = await startBroker({ properties, logger: recordingLogger(log, ['warn', 'error']) })
  onTestFinished(() => broker.close())
  const get = (path: string) => fetch(`http://127.0.0.1:${port}/${path}`)
  const daysLeft = async () => {
    const [, seconds] = /^ottla_certificate_expiry.*\} (.*)/m.exec(
      await (await get('metrics')).text(),
    )!
    return Math.round((Number(seconds) * 1_000 - Date.now()) / DAY_MS)
  }
  expect(await (await get('readyz')).text()).toContain('keystore of listener SSL expired at')
  expect(await daysLeft()).toBe(-1)
  for (const days of [20, 22]) {
    renew(days)
    await expect.poll(daysLeft).toBe(days)
    expect((await get('readyz')).status).toBe(200)
  }
  expect(JSON.stringify(log).match(/expire[ds] at/g)).toEqual(['expired at', 'expires at'])
})

it('other certificates of the trust store count only if clients are asked for one', () => {
  const [own, other] = [endingIn(100), endingIn(-1)]
  const identity = { privateKey: own.privateKey, certificateChain: own.certificate }
  const endsWith = (clientAuth) =>
    certificateEnds('SSL', { identity, trusted: other.certificate, clientAuth })
  expect(endsWith('none')).toMatchObject([{ store: 'keystore', isOwn: true }])
  expect(endsWith('required')).toMatchObject([{}, { store: 'truststore', isOwn: false }])
})
