import { readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { parseOptions } from '../../../../src/cli/parse-options.ts'
import { UnreadableInput } from '../../../../src/services/input/input-error.ts'
import { inputOptionsOf, inputOptionTable } from '../../../../src/services/input/input-options.ts'
import { inputRecords } from '../../../../src/services/input/input-records.ts'

const sample = (name: string) =>
  readFileSync(new URL(`../../../../examples/files/${name}`, import.meta.url), 'utf8')

/** `line` is the name of the file and the options. Values are in latin1, to show every byte. */
async function readChunks(line: string, chunks: Iterable<Buffer>) {
  const options = parseOptions(inputOptionTable, line.split(' '))
  const notes: string[] = []
  const records: { key: string | undefined; bytes: string | undefined; line: number }[] = []
  const values: (string | undefined)[] = []
  let failure: string | undefined
  async function* source() {
    yield* chunks
  }
  try {
    const reading = inputOptionsOf(options, options.words[0], (note) => notes.push(note))
    for await (const some of inputRecords(source(), reading)) {
      for (const { key, value, line } of some) {
        records.push({ key: key?.toString(), bytes: value?.toString('latin1'), line })
        values.push(value?.toString())
      }
    }
  } catch (error) {
    if (!(error instanceof UnreadableInput)) throw error
    failure = error.message
  }
  return { records, values, notes, failure }
}

const read = (line: string, content: string | Buffer) => readChunks(line, [Buffer.from(content)])

function* cut(content: string | Buffer, size: number): Generator<Buffer> {
  const bytes = Buffer.from(content)
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

const utf16 = (text: string) => Buffer.from(text, 'utf16le')
const crlf = (text: string) => text.replaceAll('\n', '\r\n')
const latin1 = (text: string) => Buffer.from(text, 'latin1')

describe('the sample files', () => {
  const objects = [
    '{"id":1790012345678901249,"customer":"Zoë","amount":1234.50}',
    '{"id":1790012345678901250,"customer":"Bob","amount":7}',
  ]
  const samples = [
    ['orders.json', '--key-field id', '1790012345678901249', objects],
    ['orders.jsonl', '--key-field id', '1790012345678901249', objects],
    ['orders.txt', '-K :', 'zoë', ['tea', 'coffee']],
    [
      'orders.tsv',
      '--key-field ID --numbers id,amount',
      '1790012345678901249',
      [
        '{"id":1790012345678901249,"customer":"Zoë","city":"Köln, Mitte","amount":1234.50}',
        '{"id":1790012345678901250,"customer":"Bob","city":"Paris","amount":7}',
      ],
    ],
    [
      'orders.csv',
      '--key-field customer',
      'Zoë',
      [
        '{"id":"1790012345678901249","customer":"Zoë","city":"Köln, Mitte","amount":"1234.50","note":""}',
        '{"id":"1790012345678901250","customer":"Bob","city":"Paris","amount":"7","note":"ring twice,\\nthen say \\"tea\\""}',
        '{"id":"1790012345678901251","customer":"Ann","city":"Rome","amount":"0.25","note":"5 € off"}',
      ],
    ],
  ] as const
  const savings: Record<string, (text: string) => string | Buffer> = {
    'as it is': (text) => text,
    'with a byte order mark and CRLF': (text) => `\ufeff${crlf(text)}`,
    'without the last line break': (text) => text.trimEnd(),
    'in UTF-16': (text) => utf16(`\ufeff${crlf(text)}`),
    'in UTF-16, big-endian': (text) => utf16(`\ufeff${text}`).swap16(),
  }

  describe.each(samples)('%s', (name, options, key, plain) => {
    it.each(Object.entries(savings))('%s, in chunks of any size', async (how, save) => {
      // A line break inside quotes stays as it is.
      const hasReturns = /CRLF|UTF-16$/.test(how)
      const values = plain.map((text) => (hasReturns ? text.replace('\\n', '\\r\\n') : text))
      const whole = await read(`${name} ${options}`, save(sample(name)))
      expect(whole).toMatchObject({ values, failure: undefined, notes: [] })
      expect(whole.records[0]?.key).toBe(key)
      for (const size of [1, 2, 7]) {
        expect(await readChunks(`${name} ${options}`, cut(save(sample(name)), size))).toEqual(whole)
      }
    })
  })
})

describe('tables', () => {
  const clean = ['{"id":"1","name":"a, b"}', '{"id":"007","name":"c"}']

  it.each([
    ['semicolons', 'id;name\n1;a, b\n007;c'],
    ['bars', 'id|name\n1|a, b\n007|c'],
    ["Excel's sep line", 'sep=:\r\nid:name\r\n1:a, b\r\n007:c\r\n'],
    ['CR and mixed line ends', 'id,name\r1,"a, b"\r\n007,c\n'],
    ['blank rows', '\n\nid,name\n\n1,"a, b"\n  \n,\n007,c\n,,\n\n'],
    ['empty columns at the end', 'id,name,,\n1,"a, b",,\n007,c\n'],
    ['an empty column in front', ',id,name\n,1,"a, b"\n,007,c\n'],
    ['spaces after delimiters', 'id, name\n1, "a, b"\n007, c\n'],
    ['quotes around all', '"id";"name "\n"1";"a, b"\n"007";"c"\n'],
    ['a title', 'Orders of May\nid,name\n1,"a, b"\n007,c\n'],
    ['a title with a comma', 'Orders, May\n\nid;name\n1;a, b\n007;c\n'],
    ['a title as wide as the header', 'Orders, March 2026\nid,name\n1,"a, b"\n007,c\n'],
    ['wider titles', 'Acme, Inc.\nOrders, March, final\nby Ann\nid,name\n1,"a, b"\n007,c\n'],
    ['a title from a spreadsheet', 'Orders;;\n;;\nid;name;\n1;a, b;\n007;c;\n'],
    ['two files in one', 'id,name\n1,"a, b"\n\ufeffid,name\n007,c\n'],
  ])('with %s give the records of a clean one', async (_, text) => {
    expect(await read('t.CSV', text)).toMatchObject({ values: clean, failure: undefined })
    expect((await readChunks('t.csv', cut(text, 1))).values).toEqual(clean)
  })

  it('tell of lines that are skipped', async () => {
    const text = 'Report\nAuthor,Ann\nDate,2026-01-31\n\nid,name,sum\n1,a,2\nid,name,sum\n2,,2\n'
    expect(await read('t.csv', text)).toMatchObject({
      records: [{ line: 6 }, { line: 8 }],
      notes: [
        'the header is line 5; skipped what is above it: "Report"',
        'skipped 1 line with the header again',
      ],
    })
  })

  it('have a last row of totals only if the user decides on it', async () => {
    const text = 'name,sum\nTotal,1\nShell,2\nTotal (EUR):,3\n\n'
    const rows = [{ line: 2 }, { line: 3 }]
    const failure = expect.stringMatching(/^line 4 begins with "Total \(EUR\):".* --total-row skip/)
    expect(await read('t.csv', text)).toMatchObject({ records: rows, failure })
    const skipped = await read('t.csv --total-row skip', text)
    expect(skipped).toMatchObject({ records: rows, failure: undefined })
    const sent = await read('t.csv --total-row send', text)
    expect(sent).toMatchObject({ records: [...rows, { line: 4 }], failure: undefined })
  })

  it('have a decimal comma only if the user says so', async () => {
    const text = 'a;b\nx;-1.234,50\ny;1.5\n'
    expect(await read('t.csv', text)).toMatchObject({
      values: ['{"a":"x","b":"-1.234,50"}', '{"a":"y","b":"1.5"}'],
      notes: [expect.stringContaining('--numbers "b" --decimal-comma')],
    })
    expect(await read('t.csv --numbers b --decimal-comma', text)).toMatchObject({
      values: ['{"a":"x","b":-1234.50}'],
      failure: expect.stringContaining('line 3 has "1.5"'),
    })
  })

  it.each([
    ['Customers\nname,city\nAnn,Rome\n', '{"name":"Ann","city":"Rome"}'],
    ['Report;;\nMade;2026-01-31;\nid;a;b\n1;x;y\n', '{"id":"1","a":"x","b":"y"}'],
  ])('have their header right below other text: %j', async (text, value) => {
    expect((await read('t.csv', text)).values).toEqual([value])
  })

  it.each([
    ['name, city\nAnn, Rome\n', '{"name":"Ann","city":"Rome"}'],
    ['name, sales 2026\nAnn,5\n', '{"name":"Ann","sales 2026":"5"}'],
    ['land,2024,2025\nx,3,4\n', '{"land":"x","2024":"3","2025":"4"}'],
    ['Sales\n\n2025-03;2025-02;2025-01\n1;2;3\n', '{"2025-03":"1","2025-02":"2","2025-01":"3"}'],
    ['name,a,b\nx,2001,2002\ny,5,6\n', '{"name":"x","a":"2001","b":"2002"}'],
    ['Shop;Acme\nBy;Ann\nYear;2026\n\na;b;c\nx;y;z\n', '{"a":"x","b":"y","c":"z"}'],
    ['Shop:;Acme\nBy:;Ann\nFor:;Bob\n\na;b;c\nx;y;z\n', '{"a":"x","b":"y","c":"z"}'],
    [`${'# a note\n'.repeat(20)}a,b\nx,y\n`, '{"a":"x","b":"y"}'],
  ])('have their header found: %j', async (text, first) => {
    expect((await read('t.csv', text)).values[0]).toBe(first)
  })

  it.each([
    'Ann,1990,1995\nBob,1985,1991\n',
    'tea,1950,2000\ncake,3,4\n',
    'x,2001,2003,2002\ny,1,2,3\n',
  ])('do not have a record with years as their header: %j', async (text) => {
    expect((await read('t.csv', text)).failure).toContain('line 1 does not look like a header')
  })

  it.each([
    ['id,city\n1,Oslo\n2,Rome\n3,Bern\n\nBy Shop, all rights reserved, do not share\n', 6],
    ['name,city\nAnn,Oslo\n\nBy Shop, all rights, reserved\n', 4],
    ['name,city\nAnn,Oslo\nBob,Rome\n\nname,a,b\nx,y,z\n', 5],
    ['name,city\n\nAnn,Oslo\n\nBob,Rome\n\nname,a,b\n\nx,y,z\n', 7],
    ['id,city\n1,Oslo\n\nname,a,b\nx,y,z\n', 4],
    ['a,b,c\nx,y,z\n\nd,e,f,g\nw,x,y,z\n', 4],
    ['name\nAnn\nDoe,Jane\n', 3],
    ['region,total\nNorth,15\n\nBy Ann, Finance, London\nPrinted 3 May, 2024, page 1\n', 4],
    ['city\nOslo\nRome\n\nSource: ONS, Census\nContact: a, b\n', 5],
    ['name\nAnn\nBob\nCid\nDan\nEve\nDoe,Jane\nRoe,Kim\n', 7],
  ])('are not skipped as the title of a wider line: %j', async (text, line) => {
    expect(await read('t.csv', text)).toMatchObject({
      values: [],
      failure: expect.stringContaining(
        `line ${line} has more fields than the table that begins in line 1`,
      ),
    })
  })

  it('have commas between thousands, where they cannot be decimal commas', async () => {
    const numbers = async (options: string, ...cells: string[]) => {
      const text = ['a;n', ...cells.map((cell) => `x;${cell}`)].join('\n')
      const { values, failure } = await read(`t.csv --numbers n${options}`, text)
      return failure ?? values.map((value) => value?.slice('{"a":"x","n":'.length, -1))
    }
    expect(await numbers('', '1,234.50', '-1,234,567', '2,000')).toEqual([
      '1234.50',
      '-1234567',
      '2000',
    ])
    expect(await numbers('', '1.250', '2,000')).toContain('--decimal-comma, else --decimal-point')
    expect(await numbers(' --decimal-point', '2,000')).toEqual(['2000'])
    expect(await numbers(' --decimal-point', '2,00')).toContain('not a number')
    expect(await numbers(' --decimal-comma', '1,234.50')).toContain('not a number')
  })

  it('keep text as it is', async () => {
    const { values } = await read('t.csv', '__proto__,2nd,c\n5" disk, x ,"Big" Joe\n')
    expect(values).toEqual(['{"__proto__":"5\\" disk","2nd":" x ","c":"\\"Big\\" Joe"}'])
  })

  it.each([
    ['a;b,c\n1;2,3\n', 'the delimiter may be "," or ";"', '--delimiter ;', '{"a":"1","b,c":"2,3"}'],
    [
      'land,2025\nx,3\n',
      'line 1 does not look like a header',
      '--skip-lines 0',
      '{"land":"x","2025":"3"}',
    ],
    ['name\nDoe, J\nRoe, K\n', 'may be line 1 or line 2', '--delimiter tab', '{"name":"Doe, J"}'],
    ['By,Ann\n\nid,n\n1,x\n', 'may be line 1 or line 3', '--skip-lines 2', '{"id":"1","n":"x"}'],
    [
      'A,,B\nx,y,z\n1,2,3\n',
      'may be line 1 or line 2',
      '--skip-lines 1',
      '{"x":"1","y":"2","z":"3"}',
    ],
    [
      'Staff, May 2026\na,b\nx,y\n',
      'may be line 1 or line 2',
      '--skip-lines 1',
      '{"a":"x","b":"y"}',
    ],
    ['People\n\nname\nAnn\n', 'may be line 1 or line 3', '--skip-lines 2', '{"name":"Ann"}'],
    ['n,age\nAnn,none\nBob,5\n', 'line 1 or line 2', '--skip-lines 0', '{"n":"Ann","age":"none"}'],
    ['n, city\nAnn,Rome\n', 'line 1 or line 2', '--skip-lines 0', '{"n":"Ann","city":"Rome"}'],
    ['{"a":1}\n', 'looks like JSON', '--format json', '{"a":1}'],
    ['a,b,c\n1,2\n', 'line 2 has 2 fields', '--pad-rows', '{"a":"1","b":"2","c":""}'],
    [
      'a,b\n"x,1\n',
      'line 2 has a quote that is not closed',
      '--literal-quotes',
      '{"a":"\\"x","b":"1"}',
    ],
    [
      latin1('a,b\n\x80,\xe9\n'),
      'line 2 is not valid UTF-8',
      '--encoding cp1252',
      '{"a":"€","b":"é"}',
    ],
  ])('in doubt name the cause and an option: %j', async (text, cause, option, first) => {
    const { failure, values } = await read('t.csv', text)
    expect(values).toEqual([])
    expect(failure).toContain(cause)
    if (option !== '--delimiter tab') expect(failure).toContain(option.split(' ')[0])
    expect((await read(`t.csv ${option}`, text)).values[0]).toBe(first)
  })

  it.each([
    [
      '',
      'a,b\r\n"x\r\ny",1\r\n\r\n1,2,3\r\n',
      1,
      'line 5 has 3 fields, but the header in line 1 has 2',
    ],
    ['', 'a,b\n1,2,3\nx,y,z\n', 0, 'line 2 has 3 fields'],
    ['', 'a,b\n1,2\n"open,3\n4,"x",5\n', 1, 'line 3 has a quote that is not closed'],
    ['', 'a,,b\n1,2,3\n', 0, 'column 2, which has no name'],
    ['', 'a,b,a\n1,2,3\n', 0, 'has "a" twice'],
    ['--numbers b', 'a;b\n1;\n2;1,5\n', 1, 'line 3 has "1,5" in the column "b"'],
    ['--key-field c', 'a,b\n1,2\n', 0, 'line 2 has no field "c", only "a", "b"'],
  ])('end at a fault, after the rows before it: %s %j', async (options, text, count, cause) => {
    const { failure, values } = await read(`t.csv ${options}`.trim(), text)
    expect([values.length, failure]).toEqual([count, expect.stringContaining(cause)])
  })

  it('name the line of a wrong byte far into the file', async () => {
    const bytes = Buffer.concat([
      Buffer.from(`a,b\r\n${'\ufffd,é\r\n'.repeat(500)}`),
      latin1('\xe9,1'),
    ])
    const { failure, values } = await readChunks('t.csv', cut(bytes, 999))
    expect([values.length, failure]).toEqual([
      500,
      expect.stringContaining('line 502 is not valid'),
    ])
  })

  it('have any text in quotes', async () => {
    const cell = fc.string({ unit: fc.constantFrom(...'aé1 ,;\t|"\\\r\n') })
    const rows = fc.array(fc.tuple(cell, cell), { minLength: 1, maxLength: 5 })
    await fc.assert(
      fc.property(rows, fc.constantFrom(',', ';', '\t'), async (rows, delimiter) => {
        const quoted = (text: string) => `"${text.replaceAll('"', '""')}"`
        const lines = [['k', 'a', 'b'], ...rows.map((row) => ['x', ...row.map(quoted)])]
        const { values } = await read('t.csv', lines.map((row) => row.join(delimiter)).join('\n'))
        expect(values).toEqual(rows.map(([a, b]) => JSON.stringify({ k: 'x', a, b })))
      }),
      { seed: 1, numRuns: 40 },
    )
  })
})

describe('JSON', () => {
  it('has any values, in an array or one after the other, with any layout', async () => {
    const objects = fc.array(fc.record({ a: fc.jsonValue({ maxDepth: 3 }) }), { maxLength: 4 })
    await fc.assert(
      fc.property(
        objects,
        fc.nat(2),
        fc.integer({ min: 1, max: 40 }),
        async (all, indent, size) => {
          const each = all.map((one) => JSON.stringify(one, null, indent)).join('\n')
          for (const text of [JSON.stringify(all, null, indent), each]) {
            expect(await readChunks('t.json', cut(text, size))).toMatchObject({
              values: all.map((one) => JSON.stringify(one)),
              failure: undefined,
            })
          }
        },
      ),
      { seed: 1, numRuns: 40 },
    )
  })

  it('gives the elements of an array before its end has come', async () => {
    function* endless() {
      yield Buffer.from('[')
      for (let count = 0; count < 40; count++) yield Buffer.from(`"${'x'.repeat(50_000)}",`)
      throw new UnreadableInput('no end')
    }
    const { values, failure } = await readChunks('t.json', endless())
    expect([values.length, failure]).toEqual([40, 'no end'])
  })

  it('keeps the digits of keys, values and headers', async () => {
    const text = '[{"key":1790012345678901249,"value":{"a": 1.10, "1": 1e400}}]'
    expect((await read('- -J', text)).records).toEqual([
      { key: '1790012345678901249', bytes: '{"a":1.10,"1":1e400}', line: 1 },
    ])
    const nested = await read('- --key-field c.id', '{"c":{"id":9007199254740993}}\n{"c.id":null}')
    expect(nested.records.map(({ key }) => key)).toEqual(['9007199254740993', undefined])
    expect(nested.notes).toEqual(['line 2 is the first without a key: its "c.id" is empty'])
  })

  it.each([
    ['t.jsonl', '{"a":1}\n{"a":2\n{"a":3}\n', 1, 'line 2 is not JSON'],
    ['t.jsonl', '{"a":"1}\n{"a":3}\n', 0, 'line 1 is not JSON'],
    ['t.jsonl', '1\n12 apples\n', 1, 'line 2 is not JSON'],
    ['t.json', '[\n{"a":1},\n{\n"a":1,\n}]', 1, 'line 3 is not JSON: in line 5, a name'],
    ['t.json', '[\n{"a":1}\n{"a":2}]', 1, 'line 3 is not JSON: a comma or ] is expected'],
    ['t.json', '[\n1,\n23', 1, 'line 3 is not JSON: it has no end'],
    ['t.json', '// orders\n[1]', 0, 'line 1 is not JSON: it has a comment'],
    ['t.json', '[1]\n[2]\n', 0, '--format jsonl each line'],
    ['t.jsonl', '[1,2]\n', 0, '--format json sends its elements'],
    ['-', '[\n  {"a":1}\n]\n', 0, 'the input is a JSON array'],
    ['- -J', latin1('{"value":"a"}\n{"value":"\xe9"}\n'), 1, 'line 2 is not valid UTF-8'],
    ['- -J', '{"value":"\\ud800"}', 0, 'line 1 has half of a surrogate pair'],
    ['- -J', '{"valueBase64":"a?b"}', 0, 'line 1 has a valueBase64 that is not Base64'],
    ['- -J', '{"headerList":["a"]}', 0, 'line 1 has a headerList'],
    [
      't.json',
      '{"topic":"t","partition":0,"offset":0,"timestamp":1,"key":null,"value":"v","headers":{}}',
      0,
      '--json sends its key, value and headers',
    ],
  ])('ends at a fault, after the values before it: %s %j', async (line, text, count, cause) => {
    const { failure, values } = await read(line, text)
    expect([values.length, failure]).toEqual([count, expect.stringContaining(cause)])
  })

  it('takes what a subscriber was sent as a value', async () => {
    const fields = '"topic":"t","partition":0,"offset":0,"timestamp":1,"key":null,"headers":{}'
    const event = `{${fields},"valueType":"text","value":"v"}`
    expect((await read('t.json', event)).values).toEqual([event])
  })

  it('takes lines that are arrays as records, if the name says so', async () => {
    expect((await read('t.jsonl', '[1, 2]\n[3]\n')).values).toEqual(['[1, 2]', '[3]'])
  })
})

describe('lines', () => {
  it.each(['caf\xe9', '\0a\0b', ' \ra ', '[1]'])('keep the bytes %j', async (bytes) => {
    const { records } = await read('-', latin1(`${bytes}\n\n\x80`))
    expect(records.map((record) => record.bytes)).toEqual([bytes, '', '\x80'])
  })

  it('with keys may have blank ones between them', async () => {
    expect((await read('- -K :', 'a:1\n\n \n:\n\n')).records).toEqual([
      { key: 'a', bytes: '1', line: 1 },
      { key: '', bytes: '', line: 4 },
    ])
  })

  it('are refused if they end with CR alone', async () => {
    expect(await read('-', 'a\rb\r')).toMatchObject({
      values: [],
      failure: expect.stringContaining('end with CR alone'),
    })
    expect((await read('-', 'a\rb\n')).values).toEqual(['a\rb'])
  })

  it('keep a mark and CR with --encoding binary, and one packed value without it', async () => {
    expect((await read('- --encoding binary', '\ufeffa\r\n')).values).toEqual(['\ufeffa\r'])
    const packed = '\x1f\x8b\x08\0\0'
    expect((await read('-', latin1(packed))).records).toMatchObject([{ bytes: packed }])
  })
})

it.each([
  ['t.csv', gzipSync('a,b\n1,2\n'), 'compressed with gzip'],
  ['t.csv.gz', latin1('\x1f\x8b\x08\0\n\0'), 'compressed with gzip'],
  ['t.xlsx', latin1('PK\x03\x04\x14\0'), 'is a spreadsheet'],
  ['t.csv', latin1('\xff\xfe\0\0a\0\0\0'), 'UTF-32'],
  ['t.txt', utf16('one\ntwo\n'), 'like UTF-16 without a byte order mark'],
  ['t.txt', utf16('one\r\ntwo').swap16(), 'like UTF-16 without a byte order mark'],
  ['t.csv', utf16('a,b\n1,2\n'), 'like UTF-16 without a byte order mark'],
  ['t.txt', latin1('\xef\xbb\xbf\xff\n'), 'line 1 is not valid UTF-8'],
])('%s is refused if it is not text in a known encoding: %#', async (name, bytes, cause) => {
  expect(await read(name, bytes)).toMatchObject({
    values: [],
    failure: expect.stringContaining(cause),
  })
})

it.each([
  ['t.txt', 'a\n', 'line 2 is longer than 128 MiB'],
  ['t.json', '[1,\n"', 'the value that begins in line 2 is larger than 128 MiB'],
])('a record of %s has a limit', async (name, start, failure) => {
  function* endless() {
    yield Buffer.from(start)
    for (const chunk = Buffer.alloc(1024 * 1024, 'x'); ;) yield chunk
  }
  expect(await readChunks(name, endless())).toMatchObject({ records: [{ line: 1 }], failure })
})

it.each(['', ' --numbers id'])('a column gives the key that its JSON would%s', async (option) => {
  const ids = option === '' ? ['a', '', '"b""\\\n"', ' é😀 ', 'null'] : ['1.50', '', ' -7 ']
  const table = `name,id\n${ids.map((id) => `x,${id}\n`).join('')}`
  const { records, values } = await read(`a.csv --key-field id${option}`, table)
  const again = await read('a.jsonl --key-field id', values.join('\n'))
  expect(records).toHaveLength(ids.length)
  expect(records.map(({ key }) => key)).toEqual(again.records.map(({ key }) => key))
})
