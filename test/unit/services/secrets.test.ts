import { join } from 'node:path'
import { Webhook } from 'standardwebhooks'
import { expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../src/embed/contract/contract.ts'
import { libraryOf } from '../../releases/deployments.ts'
import {
  CONNECTOR,
  call,
  KINDS,
  SECRETS,
  SERVICES,
  storeSecrets,
  TOPIC,
  textsIn,
  urlOf,
} from '../../secrets.ts'
import { built, OttlaProcess } from '../cli/process.ts'
import { DONE, expectAll, logOf, newFolder, newHook, ONE, TWO } from './secret-helpers.ts'

const ALL = Object.values(SECRETS)
const NEEDS_KEY = /needs the key \w{16}, and this node has \w+: add it to ottla\.secrets\.keys/
const { startBroker } = libraryOf(built)

it('secrets are encrypted later, outlast wrong keys, get a new key, and are restored', async () => {
  const [folder, hook] = [newFolder(), await newHook()]
  const bucket = join(folder, 'bucket')
  const { lines, told, logger } = logOf()
  let broker!: EmbeddedBroker
  onTestFinished(() => broker.close())
  const restartWith = async (keys?: string, node = 'data') => {
    await broker?.close()
    lines.length = 0
    const properties = {
      'ottla.remote.storage.url': `file:${bucket}`,
      'log.cleaner.backoff.ms': 20,
      'log.segment.delete.delay.ms': 0,
      ...(keys && { 'ottla.secrets.keys': keys }),
    }
    const storage = { dir: join(folder, node) }
    broker = await startBroker({ ...SERVICES, storage, topics: [TOPIC], properties, logger })
  }
  const untilDone = () => expect.poll(() => told(DONE)).toHaveLength(1)
  const stored = async () => {
    const names = ['subscriptions', 'connectors', 'queries', 'pubsub', 'devices']
    const all = await Promise.all(names.map((name) => broker.records(`_ottla_${name}`)))
    // Compaction may remove the aborted records that have ended segments at any time.
    const records = all.flat().filter(({ key }) => `${key}` !== 'roll')
    return new Map(records.map(({ topic, key, value }) => [`${topic} ${key}`, value]))
  }

  await restartWith()
  await storeSecrets(broker, hook.url)
  expect(told('plain text')).toMatchObject([
    { level: 'warn', message: expect.stringContaining('ottla.secrets.keys') },
  ])
  await broker.close()
  expect(textsIn(bucket, ALL)).toEqual(ALL)

  await restartWith(ONE)
  await expect.poll(() => told('compaction has removed')).toHaveLength(1)
  expect(lines.filter(({ level }) => level !== 'info')).toEqual([])
  await expectAll(broker)
  await broker.close()
  expect(textsIn(folder, [...ALL, ONE])).toEqual([])

  let before: Awaited<ReturnType<typeof stored>> | undefined
  for (const wrong of [TWO, undefined]) {
    await restartWith(wrong)
    before ??= await stored()
    for (const kind of KINDS) {
      for (const method of ['GET', 'DELETE']) {
        const { status, text } = await call(method, urlOf(broker, kind))
        expect(text).toMatch(NEEDS_KEY)
        // Pub/Sub says FAILED_PRECONDITION.
        expect(status).toBeGreaterThanOrEqual(kind === 'push' ? 400 : 500)
      }
    }
    expect(await call('POST', `${broker.connectUrl}/connectors`, CONNECTOR)).toMatchObject({
      text: expect.stringMatching(NEEDS_KEY),
    })
    expect(told('cannot be decrypted')).toHaveLength(KINDS.length)
    expect(await stored()).toEqual(before)
  }

  await restartWith(`${TWO},${ONE}`)
  await untilDone()
  expect(JSON.stringify(lines)).not.toContain(TWO)
  await restartWith(TWO)
  await untilDone()
  expect(told(DONE)).toMatchObject([{ fields: { rewritten: 0 } }])
  await expectAll(broker)
  await broker.close()

  const restore = new OttlaProcess(['restore', 'file:bucket', '--data-dir', 'restored'], folder)
  expect(await restore.end()).toMatchObject({ code: 0 })
  await restartWith(`none,${TWO}`, 'restored')
  await untilDone()
  await restartWith(undefined, 'restored')
  await expectAll(broker)
  await broker.produce(TOPIC, ['paid'])
  await hook.received(1)
  const { body, headers } = hook.requests[0]!
  const event = new Webhook(SECRETS.webhook).verify(body, headers as Record<string, string>)
  expect(event).toMatchObject({ value: 'paid' })
  expect(String([...(await stored()).values()])).toContain(SECRETS.connector)
}, 120_000)

it('a port that needs the stored certificate does not open without its key', async () => {
  const storage = { dir: newFolder() }
  const startWith = (keys: string) => {
    const properties = { 'ottla.mqtt.tls.port': 0, 'ottla.secrets.keys': keys }
    return startBroker({ mqtt: true, storage, properties })
  }
  await (await startWith(ONE)).close()
  expect(textsIn(storage.dir, ['authority/tls', 'PRIVATE KEY'])).toEqual(['authority/tls'])
  await expect(startWith(TWO)).rejects.toMatchObject({
    name: 'ConfigError',
    message: expect.stringMatching(NEEDS_KEY),
  })
})
