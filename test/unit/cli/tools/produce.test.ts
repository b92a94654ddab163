import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { Progress } from '../../../../src/cli/tools/input/progress.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { endInput } from '../process.ts'
import { type ToolInput, tool } from './tool-run.ts'

const pathOf = (path: string) => fileURLToPath(new URL(`../../../../${path}`, import.meta.url))

let broker: TestBroker
let variables: Record<string, string>

beforeAll(async () => {
  broker = await startTestBroker({})
  variables = { KAFKA_BROKERS: `127.0.0.1:${broker.port}` }
})
afterAll(() => broker.close())

const ottla = (line: string, given: ToolInput = {}) => {
  const words = line.split(' ').map((word) => (word.startsWith('examples') ? pathOf(word) : word))
  return tool(words, { ...given, variables })
}
const told = async (line: string, input = '') => {
  const { code, stdout, stderr } = await ottla(line, { input })
  expect([code, stderr], line).toEqual([0, ''])
  return stdout
}
const all = (topic: string, options: string) => told(`consume ${topic} --from start -e ${options}`)

describe('ottla produce', () => {
  it('sends a file, and counts its records', async () => {
    expect(await told('produce orders examples/files/orders.csv --key-field customer')).toBe(
      'sent 3 records to orders\n',
    )
    expect(await all('orders', '-f %k,')).toBe('Zoë,Bob,Ann,')
  })

  it.each([
    ['examples', 1, 'it is a directory'],
    [
      'examples/files/orders.json --delimiter ;',
      2,
      '--delimiter cannot be used with the format json',
    ],
    ['examples/files/orders.json -v x', 2, 'a file cannot be used with --value'],
    ['--encoding ansi', 2, 'unknown encoding "ansi"'],
    ['--message Order', 2, '--message needs --schema'],
  ])('refuses %s', async (words, code, cause) => {
    expect(await ottla(`produce refused ${words}`)).toMatchObject({
      code,
      stderr: expect.stringContaining(cause),
    })
  })

  it('names the line of a record that the broker refuses, and sends no more', async () => {
    const input = `a\nb\n${'x'.repeat(2_000_000)}\nc\n`
    const { code, stderr } = await ottla('produce large', { input })
    expect(code).toBe(1)
    expect(stderr).toMatch(/^ottla: the record in line 3 failed: .+ \(sent 2 records to large\)\n$/)
    expect(await all('large', '-f %v')).toBe('ab')
  })

  it('says so if records after a refused one were on their way', async () => {
    await told('topic create small -c max.message.bytes=200')
    const { stderr } = await ottla('produce small', { input: `a\n${'x'.repeat(300)}\nb\n` })
    expect(stderr).toMatch(
      /line 2 failed: .+ \(sent 2 records to small, the last from line 3; 1 failed\)\n$/,
    )
  })

  it('copies a topic to one with fewer partitions', async () => {
    await told('topic create wide -p 5')
    await told('topic create narrow by-key fresh -p 2')
    const input = [...'abcdefghijkl'].map((key) => `${key}:${key}\n`).join('')
    await told('produce wide -K :', input)
    await told('produce wide -p 3', '1\n2\n')
    const json = await all('wide', '-o json')
    const places = async (topic: string) => (await all(topic, '-f %v%p\\n')).split('\n').sort()
    expect(await ottla('produce narrow -J', { input: json })).toMatchObject({
      stdout: 'sent 14 records to narrow\n',
      stderr: expect.stringContaining('came from partitions that narrow does not have'),
    })
    expect(await all('narrow', '-p 1 -f %v')).toContain('12')
    await told('produce by-key -J --repartition', json)
    await told('produce fresh -K :', input)
    expect(await places('by-key')).toEqual(expect.arrayContaining(await places('fresh')))
  })

  it('shows progress after half a second, in one line of a terminal', () => {
    for (const isWatched of [true, false]) {
      let nowMs = 0
      const shown: string[] = []
      const terminal = { isWatched, complain: (text: string) => void shown.push(text) }
      const progress = new Progress(terminal, { monotonicMs: () => nowMs }, 400)
      for (nowMs of [100, 600, 650]) {
        progress.read(100)
        progress.show(nowMs)
      }
      progress.clear()
      expect(shown.join('')).toBe(isWatched ? '\r\x1b[K50%, 600 records sent\r\x1b[K' : '')
    }
  })
})

describe('ottla produce --schema', () => {
  let id = 0
  const register = async (subject: string, version: number, fields: object) => {
    const key = { keytype: 'SCHEMA', subject, version, magic: 1 }
    const value = { subject, version, id: ++id, ...fields }
    await told('produce _schemas -J', JSON.stringify({ key, value }))
  }
  const fields = [
    { name: 'id', type: 'long' },
    { name: 'name', type: 'string' },
  ]
  const avro = JSON.stringify({ type: 'record', name: 'Order', fields })
  const table = 'id,name\n9007199254740993,Zoë\n'

  it('takes the latest version that is not deleted, for keys too', async () => {
    await register('avro-value', 1, { schema: '"int"' })
    await register('avro-value', 2, { schema: avro })
    await register('avro-value', 3, { schema: '"int"', deleted: true })
    await register('avro-key', 1, { schema: '"string"' })
    await told('produce avro --schema avro-value --key-field name --key-schema avro-key', table)
    const alias = { key: { keytype: 'CONFIG', subject: 'other' }, value: { alias: 'avro-value' } }
    await told('produce _schemas -J', JSON.stringify(alias))
    await told('produce avro --schema other -J', '{"value":null}')
    expect(await all('avro', '-f %k{hex}|%v{hex},')).toBe(
      '0000000004085a6fc3ab|00000000028280808080808020085a6fc3ab,|,',
    )
  })

  it.each([
    [
      'PROTOBUF',
      'syntax = "proto3"; message A {} message B { int64 id = 1; string name = 2; }',
      ' --message B',
      '020208818080808080801012045a6fc3ab',
    ],
    [
      'JSON',
      '{"type":"object","properties":{"id":{"type":"integer"}}}',
      '',
      Buffer.from('{"id":9007199254740993,"name":"Zoë"}').toString('hex'),
    ],
  ])('gives the fields of a table their types in %s', async (schemaType, schema, option, hex) => {
    await register(schemaType, 1, { schemaType, schema })
    await told(`produce ${schemaType} --schema ${schemaType}${option}`, table)
    expect(await all(schemaType, '-f %v{hex}')).toBe(id.toString(16).padStart(10, '0') + hex)
  })

  it('names the line and the field that does not fit, and a subject that is not there', async () => {
    await register('strict-value', 1, { schema: avro })
    const { stderr } = await ottla('produce strict --schema strict-value', {
      input: `${table}x,Bob`,
    })
    expect(stderr).toMatch(
      /^ottla: the value in line 3 does not fit strict-value: field id: .* \(sent 1 record/,
    )
    expect((await ottla('produce strict --schema strict')).stderr).toBe(
      'ottla: the topic _schemas has no subject "strict"; did you mean strict-value?\n',
    )
  })
})

describe('an offset past the end', () => {
  it('prints no older record', async () => {
    await told('topic create short -p 2')
    await told('produce short -p 0', 'a\nb\nc\n')
    await told('produce short -p 1', 'x\n')
    expect(await told('consume short --from 2 -e')).toBe('c\n')
    for (const from of ['99', '9'.repeat(30), '+99', '2999-01-01']) {
      expect(await told(`consume short --from ${from} -e`)).toBe('')
    }
    const consumer = `kafka-console-consumer --bootstrap-server ${variables['KAFKA_BROKERS']}`
    const options = '--topic short --partition 0 --offset 9223372036854775807 --timeout-ms 0'
    expect(await ottla(`${consumer} ${options}`)).toMatchObject({ code: 0, stdout: '' })
  })
})

describe.skipIf(process.platform === 'win32')("the image's rpk", () => {
  const rpk = (words: readonly string[], input = '') => {
    const bin = mkdtempSync(join(tmpdir(), 'ottla-rpk-'))
    onTestFinished(() => rmSync(bin, { recursive: true }))
    symlinkSync(pathOf('dist/main.js'), join(bin, 'ottla'))
    const env = { PATH: `${bin}${delimiter}${process.env['PATH']}` }
    const args = ['topic', ...words, '-X', `brokers=${variables['KAFKA_BROKERS']}`]
    return new Promise<{ stdout: string; stderr: string }>((resolve) => {
      const child = execFile(pathOf('deploy/docker/bin/rpk'), args, { env }, (_, stdout, stderr) =>
        resolve({ stdout, stderr }),
      )
      endInput(child, input)
    })
  }

  it("takes rpk's flags, or names them", async () => {
    const produce = ['produce', 'panda', '-f', '%k\\t%v\\n', '-Z', '-p', '-1', '-H', 'h:1']
    expect(await rpk(produce, 'a\t1\nb\t2\nc\t\n')).toEqual({
      stdout: 'sent 3 records to panda\n',
      stderr: '',
    })
    const consume = (line: string) => rpk(['consume', ...line.split(' ')])
    const [first, range, last, timed, refused] = await Promise.all([
      consume('panda -n 1'),
      consume('-r ^pan -o 1:2 -f %k%V%v{hex} --rack=east'),
      consume('panda --offset=-1 --num 1 --pretty-print=false --read-committed'),
      consume('panda -o @-1h:end -p0 -f %k'),
      consume('panda -f %k%x'),
    ])
    expect(JSON.parse(first.stdout)).toEqual({
      ...{ topic: 'panda', key: 'a', value: '1', headers: [{ key: 'h', value: '1' }] },
      ...{ timestamp: expect.any(Number), partition: 0, offset: 0 },
    })
    expect(range).toEqual({ stdout: 'b132', stderr: 'rpk: this is Ottla, which ignores --rack\n' })
    expect(last.stdout).toMatch(/^\{"topic":"panda","key":"c","headers":.*"offset":2\}\n$/)
    expect(timed.stdout).toBe('abc')
    expect(refused.stderr).toContain('does not have %x in --format')
  })
})
