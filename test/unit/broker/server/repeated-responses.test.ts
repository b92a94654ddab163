import { expect, it } from 'vitest'
import { type MetadataResponseDraft, readMetadataResponse } from '#protocol'
import { apis } from '../../../../src/broker/api/table.ts'
import { apiEntries } from '../../../../src/broker/server/api-entries.ts'
import { encodedOnce } from '../../../../src/broker/server/response-encoding.ts'

it('an answer that many clients get is encoded once per version', () => {
  const entry = apiEntries(apis, true).find((each) => each?.name === 'Metadata')!
  expect(entry.repeatsResponses).toBe(true)
  const response: MetadataResponseDraft = {
    brokers: [],
    clusterId: 'cluster',
    controllerId: 1,
    topics: [{ errorCode: 0, name: 't', partitions: [] }],
  }
  const first = encodedOnce(entry, response, 12)
  expect(encodedOnce(entry, response, 12)).toBe(first)
  const older = encodedOnce(entry, response, 1)
  for (const [body, version] of [[first, 12] as const, [older, 1] as const]) {
    const read = readMetadataResponse(body, 0, body.length, version)
    expect(read.topics.map(({ name }) => name)).toEqual(['t'])
  }
  expect(encodedOnce(entry, { ...response }, 1)).not.toBe(older)
})
