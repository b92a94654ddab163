import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { apis } from '../../../src/broker/api/table.ts'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { apiNames } from '../../golden/every-codec.ts'
import { HOST } from '../../host.ts'
import { RawClient, responseIn } from '../../raw-client.ts'

const ERROR = 'POLICY_VIOLATION'
const names = apiNames.filter((name) => !apis[name].nodesOnly)

let broker: EmbeddedBroker
beforeAll(async () => {
  const properties = { 'ottla.client.telemetry.enable': true, 'ottla.old.clients.enable': true }
  broker = await startBroker({ host: HOST, properties })
  broker.faults.add({ api: names, action: { error: ERROR } })
})
afterAll(() => broker.close())

/** Returns the frame of a real client for each version that the broker serves. */
function requestsOf(name) {
  const [lowest, highest] = apis[name].versions
  const file = new URL(`../../golden/wire/${name}.json`, import.meta.url)
  const samples = JSON.parse(readFileSync(file, 'utf8'))
  return samples.filter(({ version }) => version >= lowest && version <= highest)
}

function codesIn(value) {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return []
  return Object.entries(value).flatMap(([name, field]) =>
    /^(errorCode|partitionErrorCode)$/.test(name) ? [field] : codesIn(field),
  )
}

it.each(names)('a rule answers each version of %s with its error, and no other', async (name) => {
  const client = await RawClient.connect(broker.port, HOST)
  onTestFinished(() => client.destroy())
  const codesByVersion = new Map()
  for (const [index, { version, request }] of requestsOf(name).entries()) {
    const frame = Buffer.from(`00000000${request}`, 'hex')
    frame.writeInt32BE(frame.length - 4)
    client.send(frame)
    await client.responses(index + 1)
    const codes = codesIn(responseIn(name, version, client.frames[index]))
    // A request that names nothing, such as one for all topics, may have no place for an error.
    const known = codesByVersion.get(version) ?? new Set()
    codesByVersion.set(version, new Set([...known, ...codes.filter((code) => code !== 0)]))
  }
  for (const [version, codes] of codesByVersion) {
    expect([...codes], `version ${version}`).toEqual([ErrorCode[ERROR]])
  }
})
