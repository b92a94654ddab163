import { expect, test } from 'vitest'
import {
  inMemory,
  ProtocolError,
  readHeartbeatResponse,
  readResponseHeader,
  Writer,
  writeHeartbeatResponse,
  writeRequestHeader,
} from '#protocol'
import { HeaderReader } from '../../../src/wire/header-reader.ts'
import { beginResponse, endResponse } from '../../../src/wire/response-frame.ts'

function header(clientId: string | null, version: number): Buffer {
  const writer = new Writer()
  const draft = { requestApiKey: 3, requestApiVersion: 12, correlationId: -7, clientId }
  writeRequestHeader(writer, draft, version)
  return Buffer.concat(writer.finish())
}

function read(
  bytes: Buffer,
  flexible: boolean,
  expectedClientId: string | null = null,
): HeaderReader {
  const reader = new HeaderReader()
  reader.expectedClientId = expectedClientId
  reader.readFixed(bytes, 0, bytes.length)
  reader.readRest(bytes, 0, bytes.length, flexible)
  return reader
}

test.each([
  ['kafkajs', false],
  ['kafkajs', true],
  ['', false],
  [null, true],
  ['ümläut', true],
  ['x'.repeat(32767), false],
])('client id %j is read, flexible %j', (clientId, flexible) => {
  const bytes = header(clientId, flexible ? 2 : 1)
  const reader = read(Buffer.concat([bytes, Buffer.from('body')]), flexible)
  expect(reader).toMatchObject({ apiKey: 3, apiVersion: 12, correlationId: -7, clientId })
  expect(reader.bodyStart).toBe(bytes.length)
})

test.each(['kafkajs', 'kafkaJs', 'kafkaj', 'é', 'Ã©', null])(
  'an expected client id %j does not change the result',
  (expected) => {
    expect(read(header('kafkajs', 1), false, expected).clientId).toBe('kafkajs')
    expect(read(header('é', 1), false, expected).clientId).toBe('é')
  },
)

test('unknown tagged fields of the header are skipped', () => {
  const bytes = Buffer.concat([header('c', 1), Buffer.from([2, 5, 3, 1, 2, 3, 9, 0])])
  expect(read(bytes, true).bodyStart).toBe(bytes.length)
})

test.each([
  ['three bytes', Buffer.alloc(3), false],
  ['no client id', header(null, 1).subarray(0, 9), false],
  ['client id beyond the end', header('abcdef', 1).subarray(0, 12), false],
  ['client id of negative length', Buffer.from('0003000c00000001fffe', 'hex'), false],
  ['no tagged section', header('abc', 1), true],
  ['tags out of order', Buffer.concat([header('c', 1), Buffer.from([2, 5, 0, 5, 0])]), true],
  ['tag beyond the end', Buffer.concat([header('c', 1), Buffer.from([1, 5, 200, 1])]), true],
])('a header with %s is refused', (_name, bytes, flexible) => {
  expect(() => read(bytes, flexible)).toThrow(ProtocolError)
})

test.each([0, 1] as const)('a response frame with header version %i', (headerVersion) => {
  const writer = beginResponse(headerVersion)
  writeHeartbeatResponse(writer, { errorCode: 27, throttleTimeMs: 5 }, headerVersion === 1 ? 4 : 3)
  const frame = Buffer.concat(endResponse(writer, headerVersion, 0x01020304).map(inMemory))
  expect(frame.readInt32BE(0)).toBe(frame.length - 4)
  const { correlationId, bodyStart } = readResponseHeader(frame, 4, frame.length, headerVersion)
  expect(correlationId).toBe(0x01020304)
  const version = headerVersion === 1 ? 4 : 3
  expect(readHeartbeatResponse(frame, bodyStart, frame.length, version)).toEqual({
    errorCode: 27,
    throttleTimeMs: 5,
  })
})
