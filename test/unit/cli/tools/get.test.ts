import { afterAll, beforeAll, expect, it } from 'vitest'
import { startGateway, type TestGateway } from '../../gateways/gateway.ts'
import { type ToolInput, tool } from './tool-run.ts'

const INDEXED = { 'ottla.key.index': 'true', 'retention.ms': -1 }

let test: TestGateway
beforeAll(async () => {
  test = await startGateway({ http: false })
})
afterAll(() => test.close())

const ottla = (line: string, given?: ToolInput) =>
  tool([...line.split(' '), '-b', test.broker.bootstrapServers], given)
const printed = async (line: string) => (await ottla(line)).stdout

it('prints the latest record or the history', async () => {
  const topic = await test.topic(3, INDEXED)
  const records = [1, 2, 3].map((value) => ({ key: 'a', value, timestamp: value * 1_000 }))
  await test.broker.produce(topic, [...records, { key: Buffer.of(0xff), value: 'bytes' }])
  expect(await printed(`get ${topic} a`)).toBe('3\n')
  expect(await printed(`get ${topic} a --as-of @2000 -f %o:%k`)).toBe('1:a')
  expect(await printed(`get ${topic} a --history`)).toBe('1\n2\n3\n')
  expect(await printed(`get ${topic} a --history --newest-first -n 2`)).toBe('3\n2\n')
  expect(await printed(`get ${topic} a --history --from 1 --as-of @2000`)).toBe('2\n')
  expect(JSON.parse(await printed(`get ${topic} ff --key-encoding hex -o json`))).toMatchObject({
    keyBase64: '/w==',
    value: 'bytes',
  })
})

it('prints a history of several pages', async () => {
  const topic = await test.topic(1, INDEXED)
  const value = 'x'.repeat(400_000)
  await test.broker.produce(topic, Array(6).fill({ key: 'a', value }))
  expect(await printed(`get ${topic} a --history -f %o`)).toBe('012345')
})

it('has an exit code of its own for a missing key', async () => {
  const [topic, plain] = [await test.topic(1, INDEXED), await test.topic()]
  await test.broker.produce(topic, [{ key: 'gone', value: 1 }, { key: 'gone' }])
  const cases = [
    [`${topic} b`, 3, 'has no key "b"'],
    [`${topic} b --history`, 3, 'has no key "b"'],
    [`${topic} gone`, 3, 'deleted at offset 1'],
    [`${plain} b`, 1, `ottla config set -t ${plain} ottla.key.index=true`],
    ['missing b', 1, 'there is no topic missing'],
    [`${topic} b -n 1`, 2, 'needs --history'],
    [`${topic} b --as-of 17`, 2, '--as-of must be'],
    [`${topic} b --key-encoding hex`, 2, 'is not hex'],
  ] as const
  for (const [words, code, reason] of cases) {
    const stderr = expect.stringContaining(reason)
    expect(await ottla(`get ${words}`), words).toEqual({ code, stdout: '', stderr })
  }
})

it('produces all lines or none with --expected-offset', async () => {
  const [topic, plain] = [await test.topic(1, INDEXED), await test.topic()]
  const produce = (words: string) => ottla(`produce ${words}`, { input: 'a:1\nb:2\n' })
  expect((await produce(`${topic} -k a --expected-offset -1`)).stdout).toBe(
    `sent 2 records to ${topic}; the key is at offset 1\n`,
  )
  const cases = [
    [`${topic} -k a --expected-offset 0`, 4, 'the current offset of the key is 1'],
    [`${topic} -k a -H ottla-expected-offset=1`, 4, 'line 1 failed: conflict'],
    [`${topic} -K : --expected-offset 1`, 1, 'line 2 has another key'],
    [`${topic} --expected-offset 1`, 1, 'line 1 has no key'],
    [`${topic} -k a --expected-offset 1 --acks 1`, 2, 'needs --acks all'],
    [`${plain} -k a --expected-offset -1`, 1, 'has no key index'],
  ] as const
  for (const [words, code, reason] of cases) {
    const stderr = expect.stringContaining(reason)
    expect(await produce(words), words).toEqual({ code, stdout: '', stderr })
  }
  expect(await test.broker.records(topic)).toHaveLength(2)
})
