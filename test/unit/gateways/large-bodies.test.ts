import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { atOnce, STEP_LENGTH, type Steps } from '../../../src/base/steps.ts'
import type { HttpRequest } from '../../../src/env/env.ts'
import { recordsOfBody } from '../../../src/gateways/http/native/body-records.ts'
import { recordOptionsOf } from '../../../src/gateways/http/native/record-options.ts'
import { SlowUploads } from '../../../src/gateways/http/slow-uploads.ts'
import { readBody } from '../../../src/http/request-body.ts'
import { bytesInSteps, elementsOf } from '../../../src/services/input/json-members.ts'

function requestWith(headers: Record<string, string>, more: object = {}): HttpRequest {
  return { header: (name: string) => headers[name], ...more } as HttpRequest
}

function recordsOf(body: string, query: string) {
  const request = requestWith({ 'content-type': 'application/json' })
  return recordsOfBody(request, Buffer.from(body), recordOptionsOf(new URLSearchParams(query)))
}

describe('one large record', () => {
  const pausesOf = (steps: Steps<unknown>) => [...steps].length
  const long = (text: string) => text.repeat((8 * STEP_LENGTH) / text.length)

  it.each([
    ['a string', `"${long('\\n')}"`],
    ['layout', `${long('\r\n')}{}`],
  ])('is checked in steps, also within %s', (_, body) => {
    expect(pausesOf(recordsOf(body, ''))).toBeGreaterThanOrEqual(7)
  })

  it.each([
    ['key-field=a.b', `{"a":{"c":"${long('\\"')}","b":1}}`],
    ['format=records', `{"value":[${long(' 1234567,')}1]}`],
  ])('is taken apart in steps for %s', (query, body) => {
    const checking = pausesOf(recordsOf(body, ''))
    expect(pausesOf(recordsOf(body, query)) - checking).toBeGreaterThanOrEqual(14)
  })

  it('is cut and compacted in the same way wherever a step ends', async () => {
    const string = fc.string({ unit: fc.constantFrom('"', '\\', ' ', ',', ']', 'a') })
    const values = fc.array(fc.oneof(string, fc.array(string)), { minLength: 1 })
    await fc.assert(
      fc.property(values, fc.nat(40), (tail, shift) => {
        const all = [' '.repeat(STEP_LENGTH - shift), ...tail]
        const json = JSON.stringify(all, null, 1)
        expect(elementsOf(json)?.map((each) => JSON.parse(each))).toEqual(all)
        expect(String(atOnce(bytesInSteps(json)))).toBe(JSON.stringify(all))
      }),
    )
  })

  it('has its key found beside a name that would take minutes to normalize', () => {
    const name = `a${'\u0301'.repeat(400_000)}${'\u0316'.repeat(400_000)}`
    const { records } = atOnce(recordsOf(`{"${name}":1,"ID":2}`, 'key-field=id'))
    expect(String(records[0]?.key)).toBe('2')
  })
})

it('a body is whole, however it is cut', async () => {
  const chunks = fc.array(fc.uint8Array().map((bytes) => Buffer.from(bytes)))
  await fc.assert(
    fc.property(chunks, fc.boolean(), async (body, isAnnounced) => {
      const whole = Buffer.concat(body)
      const headers = isAnnounced ? { 'content-length': String(whole.length) } : {}
      expect(await readBody(requestWith(headers, { body }), whole.length)).toEqual(whole)
    }),
  )
})

it('slow uploads have a limit for each address and for all', async () => {
  const timers: (() => void)[] = []
  const after = (_: number, run: () => void) => {
    timers.push(run)
    return { cancel: () => {} }
  }
  const uploads = new SlowUploads({ after }, 100_000, 200_000)
  const ends: (() => void)[] = []
  /** Resolves to the status of a request whose usual time has passed. */
  const late = async (remoteAddress: string, bytes?: number, isComplete = false) => {
    const headers =
      bytes === undefined ? { 'transfer-encoding': 'chunked' } : { 'content-length': `${bytes}` }
    const onClose = (run: () => void) => ends.push(run)
    const request = requestWith(headers, { remoteAddress, isComplete, onClose })
    const served = uploads.watch(request, async () => 200)
    timers.pop()?.()
    return Promise.resolve(served).catch(({ status }) => status)
  }
  expect([await late('a', 70_000), await late('a', 70_000)]).toEqual([200, 408])
  expect([await late('b'), await late('c', 70_000)]).toEqual([200, 408])
  expect([await late('a', 1_000), await late('a', 70_000, true)]).toEqual([200, 200])
  for (const end of ends.splice(0)) end()
  expect(await late('a')).toBe(200)
})
