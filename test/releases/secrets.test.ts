import { Webhook } from 'standardwebhooks'
import { expect, it, onTestFinished } from 'vitest'
import { decryptProperties } from '../../src/mirror/credentials.ts'
import { type Kind, must, SECRETS, TOPIC, textsIn, urlOf } from '../secrets.ts'
import { built, OttlaProcess } from '../unit/cli/process.ts'
import { newFolder, newHook } from '../unit/services/secret-helpers.ts'
import { extract, recorded } from './archives.ts'
import { EDITOR, MIRROR, OWNER, startOn } from './secrets.ts'

it.each(['data', 'restored'])('format 8 opens with its secrets and owners: %s', async (node) => {
  const folder = newFolder()
  extract('format-8', 'secrets', folder)
  expect(textsIn(folder, [...Object.values(SECRETS), 'device/pump'])).toEqual(['device/pump'])
  if (node === 'restored') {
    const restore = new OttlaProcess(['restore', 'file:bucket', '--data-dir', node], folder)
    expect(await restore.end()).toMatchObject({ code: 0 })
  }
  const broker = await startOn(built, folder, node)
  onTestFinished(() => broker.close())
  const ask = (method: string, url: string, json?: object) => must(method, url, json, OWNER)
  const read = (kind: Kind) => ask('GET', urlOf(broker, kind))
  for (const kind of ['query', 'push', 'device'] as const) {
    expect(await read(kind)).toContain(SECRETS[kind])
  }
  const owner = `User:${OWNER}`
  expect(JSON.parse(await read('webhook'))).toMatchObject({ owner, editors: [`User:${EDITOR}`] })
  expect(await read('query')).toContain(owner)
  expect(await ask('GET', `${broker.connectUrl}/connectors?expand=progress`)).toContain(owner)
  expect(await ask('GET', `${broker.pubsubUrl}/v1/projects/default/owners`)).toContain(owner)

  const hook = await newHook()
  await ask('PATCH', urlOf(broker, 'webhook'), { url: hook.url })
  await ask('POST', `${urlOf(broker, 'webhook')}/resume`)
  await broker.produce(TOPIC, ['paid'])
  await hook.received(1)
  const { body, headers } = hook.requests[0]!
  const event = new Webhook(SECRETS.webhook).verify(body, headers as Record<string, string>)
  expect(event).toMatchObject({ value: 'paid' })
})

it('format 8 has the login of a mirror', () => {
  const properties = new Map(recorded<[string, string][]>('format-8', 'mirror'))
  expect(properties.has('sasl.password')).toBe(false)
  expect(decryptProperties(MIRROR.cluster, { name: MIRROR.name, properties })).toEqual(
    MIRROR.properties,
  )
})
