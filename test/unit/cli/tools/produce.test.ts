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
const places = async (topic: string) => (await all(topic, '-f %v%p\\n')).split('\n').sort()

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
    expect(stderr).toMatch(
      /^ottla: the record in line 3 failed: .+ \(sent 2 records to large\); .* --skip 2\n$/,
    )
    expect(await all('large', '-f %v')).toBe('ab')
  })

  it('says so if records after a refused one were on their way', async () => {
    await told('topic create small -c max.message.bytes=200')
    const { stderr } = await ottla('produce small', { input: `a\n${'x'.repeat(300)}\nb\n` })
    expect(stderr).toMatch(
      /line 2 failed: .+ \(sent 2 records to small, the last from line 3; 1 failed\)\n$/,
    )
  })

  it.each([2, 10])('copies five partitions to %i only by the keys', async (count) => {
    const [source, copy, fresh] = ['source', 'copy', 'fresh'].map((name) => name + count)
    await told(`topic create ${source} -p 5`)
    await told(`topic create ${copy} ${fresh} -p ${count}`)
    const input = [...'abcdefghijkl'].map((key) => `${key}:${key}\n`).join('')
    await told(`produce ${source} -K :`, input)
    const json = await all(`${source}`, '-o json')
    expect(await ottla(`produce ${copy} -J`, { input: json })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/a producer puts its key .* --repartition .*\(sent 0 records/),
    })
    await told(`produce ${copy} -J --repartition`, json)
    await told(`produce ${fresh} -K :`, input)
    expect(await places(`${copy}`)).toEqual(await places(`${fresh}`))
  })

  it('keeps the partitions of a copy where its keys belong, or on request', async () => {
    await told('topic create origin same custom -p 3')
    await told('produce origin -K :', 'a:a\nb:b\nc:c\nd:d\n')
    await told('produce origin -p 2', '1\n2\n')
    await told('produce same -J', await all('origin', '-o json'))
    expect(await places('same')).toEqual(await places('origin'))
    await told('produce origin -K : -p 1', 'a:a\nb:b\nc:c\nd:d\n')
    await told('produce custom -J --keep-partitions', await all('origin', '-o json'))
    expect(await places('custom')).toEqual(await places('origin'))
  })

  // The partitions of the keys a to h, among seven, are those that librdkafka has chosen.
  it.each([
    ['--partitioner consistent_random', '44020505'],
    ['-X partitioner=consistent', '44020505'],
    ['-X topic.partitioner=fnv1a_random', '65305423'],
    ['-X partitioner=fnv1a --partitioner murmur2', '56014450'],
  ])('places keys with %s, also those of a copy', async (words, partitions) => {
    const [source, copy, fresh] = ['from', 'to', 'new'].map((it) => it + words.replace(/\W/g, ''))
    await told(`topic create ${source} -p 3`)
    await told(`topic create ${copy} ${fresh} -p 7`)
    const input = [...'abcdefgh'].map((key) => `${key}:${key}\n`).join('')
    await told(`produce ${source} -K : ${words}`, input)
    await told(`produce ${copy} -J ${words}`, await all(`${source}`, '-o json'))
    await told(`produce ${fresh} -K : ${words}`, input)
    const expected = ['', ...[...'abcdefgh'].map((key, at) => key + partitions[at])]
    expect([await places(`${copy}`), await places(`${fresh}`)]).toEqual([expected, expected])
  })

  it('obeys the properties of -X that change a result, as consume does', async () => {
    const plain = 'value.serializer=org.apache.kafka.common.serialization.StringSerializer'
    await told(`produce obeyed -v a -X ${plain}`)
    const member = 'consume obeyed -e -X group.id=obeying -X auto.offset.reset=smallest'
    expect([await told(member), await told(member)]).toEqual(['a\n', ''])
  })

  it.each([
    ['produce t -v a -X partitioner.class=Own', 'name the partitioner with --partitioner'],
    ['produce t -v a -X partitioner=random', '--partitioner must be one of'],
    ['produce t -v a -X transactional.id=a', 'transactional.id=a cannot be obeyed'],
    ['produce t -v a -X acks=1 --expected-offset 0', 'needs --acks all'],
    ['produce t -v a --partitioner fnv1a --expected-offset 0', 'needs --partitioner murmur2'],
    ['produce t -v a --skip 1 --expected-offset 0', '--skip cannot be used'],
    ['produce t -v a --skip t:1', '--skip must be a number'],
    ['consume t -e -X enable.auto.commit=false', 'cannot be obeyed'],
    ['kafka-console-producer --topic t --producer-property partitioner.class=Own', 'be obeyed'],
    ['produce t -k a -v K\ufffdln', 'argument 5 after "ottla produce" is not valid UTF-8'],
    ['produce delete -H a=\ufffd -v a', 'or send the record on standard input'],
    ['user create ann --password \ufffd', 'is not valid UTF-8'],
    ['kafka-configs --alter --topic t --add-config a=\ufffd', 'is not valid UTF-8'],
    ['group delete \ufffd', 'cannot delete'],
  ])('fails for %s', async (line, cause) => {
    const { code, stderr } = await ottla(line)
    expect([code > 0, stderr]).toEqual([true, expect.stringContaining(cause)])
  })

  it('names the --skip with which a second run sends only the rest', async () => {
    const run = async (skip: string, input: string) =>
      /--skip (\S+)/.exec(
        (await ottla(`produce rest --format jsonl --skip ${skip}`, { input })).stderr,
      )?.[1]
    expect(await run('0', '1\n2\nx\n4\ny')).toBe('2')
    expect(await run('2', '1\n2\n3\n4\ny')).toBe('4')
    await told('produce rest --format jsonl --skip 4', '1\n2\n3\n4\n5')
    expect(await all('rest', '-f %v')).toBe('12345')
  })

  it('goes on after a copy that was refused late, in any order of its partitions', async () => {
    await told('topic create late -p 2')
    // Java puts the key a into partition 0.
    const copy = (partition: number, offset: number, key: string | null = null) =>
      `${JSON.stringify({ topic: 'old', partition, offset, key, value: `${partition}.${offset}@` })}\n`
    const chunks = [copy(0, 5) + copy(1, 0) + copy(0, 6), copy(1, 1, 'a') + copy(0, 7)]
    const { stderr } = await ottla('produce late -J', {
      input: chunks.map((it) => Buffer.from(it)),
    })
    expect(stderr).toContain('add --skip old:0:6,old:1:0 (with --partitioner, use a new topic)')
    // Retention has taken the offset 5 meanwhile.
    const again = copy(1, 0) + copy(1, 1, 'a') + copy(0, 6) + copy(0, 7)
    await told('produce late -J --keep-partitions --skip old:0:6,old:1:0', again)
    expect(await places('late')).toEqual(['', '0.5@0', '0.6@0', '0.7@0', '1.0@1', '1.1@1'])
    const unordered = await ottla('produce late -J', { input: `${copy(0, 9)}${copy(0, 8)}x` })
    expect(unordered.stderr).toMatch(/add --skip 2\n$/)
  })

  it('reads back the bytes of values that were printed as JSON', async () => {
    const json = ['{"id": 9007199254740993, "s": "\\u00e9"}', '"a"', 'null', '1.50', ' [1]', '{\n}']
    const values = [...json, 'text', '', '"\xff"'].map((text) => Buffer.from(text, 'latin1'))
    const records = values.map((value) => JSON.stringify({ valueBase64: value.toString('base64') }))
    await told('produce embedded -J', `${records.join('\n')}\n{"value":null}`)
    const printed = await all('embedded', '-o json --json-values')
    expect(printed).toContain(`"headers":{},"valueType":"json","value":${json[0]}}\n`)
    const lines = printed.trimEnd().split('\n')
    expect(lines.slice(1).map((line) => JSON.parse(line).value)).toEqual([
      ...['a', null, 1.5, [1], {}, 'text', '', '"\ufffd"', null],
    ])
    await told('produce embedded-copy -J', printed)
    const format = '-f %V:%v{hex},'
    expect(await all('embedded-copy', format)).toBe(await all('embedded', format))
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
    const printed = await all('avro', '--decode -o json --json-values')
    expect(printed).toContain('"value":{"id":9007199254740993,"name":"Zoë"}}\n')
    await told('produce avro-copy -J', printed)
    const format = '-f %k{hex}|%v{hex},'
    expect(await all('avro-copy', format)).toBe(await all('avro', format))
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

  it('decodes the fields of Protobuf that have their default values', async () => {
    const schema = 'syntax = "proto3"; message M { int32 qty = 1; optional bool paid = 2; }'
    await register('zeros-value', 1, { schemaType: 'PROTOBUF', schema })
    await told('produce zeros --schema zeros-value', '{"qty":0}')
    expect(await all('zeros', '--decode -f %v')).toBe('{"qty":0}')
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

it.each([
  ['sql -f -', 'select 1;\n-- 5 \x80'],
  ['query create q -f -', 'select 1;\n-- 5 \x80'],
])('ottla %s names the line of %j that is not UTF-8', async (line, text) => {
  expect(await ottla(line, { input: [Buffer.from(text, 'latin1')] })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('standard input: line 2 is not valid UTF-8'),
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
