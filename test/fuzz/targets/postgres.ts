import assert from 'node:assert/strict'
import { ConnectError, DataError } from '../../../src/services/connect/errors.ts'
import { decode } from '../../../src/services/connect/postgres/source/pgoutput.ts'
import { settingsOf } from '../../../src/services/connect/postgres/source/settings.ts'
import { rowOf } from '../../../src/services/connect/postgres/source/table-rows.ts'
import { UnconvertibleValue } from '../../../src/services/connect/postgres/source/types/column-type.ts'
import { defaultOf } from '../../../src/services/connect/postgres/source/types/defaults.ts'
import {
  columnTypeOf,
  type SqlType,
} from '../../../src/services/connect/postgres/source/types/table.ts'
import { oneOf, type Parser, Refused } from '../parser.ts'

/** A message of pgoutput behind its header. `<…>` is hexadecimal. */
const message = (text: string) =>
  Buffer.from(
    `w${'\0'.repeat(24)}${text}`.replace(/<(\w+)>/g, (_, hex) =>
      Buffer.from(hex, 'hex').toString('latin1'),
    ),
    'latin1',
  )
const [OID, LSN] = ['<00004000>', '<00000000016b3748>']

/** If further bytes change the result, then a message that was cut short has been accepted. */
function readMessage(bytes: Buffer): void {
  const read = JSON.stringify(decode(bytes))
  assert(read === JSON.stringify(decode(Buffer.concat([bytes, Buffer.from('\x01more\0')]))))
}

const MODES = [
  ['precise', 'adaptive', 'numeric', 'bytes', 'json'],
  ['string', 'isostring', 'string', 'base64-url-safe', 'map'],
  ['double', 'nanoseconds', 'numeric', 'hex', 'json'],
].map(([decimalMode = '', timeMode = '', intervalMode = '', binaryMode = '', hstoreMode = '']) => ({
  ...settingsOf({ 'money.fraction.digits': '2' }),
  ...{ decimalMode, timeMode, intervalMode, binaryMode, hstoreMode, serverMoneyScale: 2 },
}))

/** The name of a type, with `_` before that of an array, its modifier, and a text. */
function columnsIn(input: Buffer) {
  const [, array, name = '', digits, text = ''] =
    /^(_?)(\w+) (-1|\d{1,6}) (.*)/s.exec(`${input}`) ?? []
  const item: SqlType = { name, isBuiltIn: true, kind: 'b', delimiter: ',' }
  const [type, modifier] = [array ? { ...item, item } : item, Number(digits)]
  return MODES.map((settings) => {
    const column = columnTypeOf(type, modifier, settings)
    if (column === undefined) throw new Refused()
    return { type, modifier, column, text }
  })
}

/** No server writes such a text. Its error fails the task, as a message that is cut short does. */
const isMalformed = (error: Error) =>
  error instanceof SyntaxError ||
  error instanceof RangeError ||
  oneOf(Refused, UnconvertibleValue, DataError)(error)

export const parsers: readonly Parser[] = [
  {
    name: 'pgoutput',
    seeds: [
      `B${LSN}${LSN}${OID}`,
      `C<00>${LSN}${LSN}${LSN}`,
      `R${OID}public\0orders\0d<0002><01>id\0<00000017ffffffff><00>note\0<00000019ffffffff>`,
      `I${OID}N<0002>t<00000001>1n`,
      `U${OID}O<0002>t<00000001>1t<00000002>abN<0002>t<00000001>2u`,
      `D${OID}K<0001>t<00000001>1`,
      `T<0000000200>${OID}${OID}`,
      `O${LSN}origin\0`,
    ]
      .map(message)
      .concat(Buffer.from('k'.padEnd(18, '\0'))),
    findings: [`I${OID}N<0001>t<00000002>1`, `O${LSN}origin`, 'T<0200000000>'].map(message),
    isRefusal: oneOf(ConnectError),
    run: readMessage,
  },
  {
    name: 'COPY',
    seeds: ['1\t\\N\ta\\tb\\\\\\n\té'],
    isRefusal: oneOf(),
    run: (line) => assert.equal(rowOf(`${line}`).length, `${line}`.split('\t').length),
  },
  {
    name: 'values',
    seeds: [
      '_int8 -1 [0:2]={1,NULL,9223372036854775807}',
      '_text -1 {"a \\"b\\"",c}',
      'numeric -1 -1234567890123456.7800',
      '_numeric 655366 {1.50,20.00}',
      'money -1 -$1,234.56',
      'varbit -1 0101100111',
      'date -1 0044-03-15 BC',
      'time 3 23:59:59.999',
      'timetz -1 01:02:03.5-05:30',
      'timestamp -1 2024-02-29 12:00:00.123456',
      '_timestamptz 6 {"2024-02-29 12:00:00+00",-infinity}',
      'interval -1 P1Y-2M3DT4H5M6.5S',
      'hstore -1 "a"=>"1", "b"=>NULL',
      'bytea -1 \\x00ff',
      'polygon -1 ((0,0),(1,2),(3,4))',
      'circle -1 <(1,2),3>',
      'geometry -1 0101000020E6100000000000000000F03F0000000000000040',
      'vector -1 [1,2.5]',
      'sparsevec -1 {1:2,3:4.5}/5',
    ],
    findings: [
      `_timestamptz 6 {${'N1,'.repeat(30_000)}}`,
      'interval -1 1:00',
      'numeric 163848 2.E50',
      `date -1 ${'9'.repeat(20)}-03-15`,
    ],
    isRefusal: isMalformed,
    run: (input) => columnsIn(input).map(({ column, text }) => column.read(text)),
  },
  {
    name: 'defaults',
    seeds: [
      "text -1 'it''s'::text",
      'numeric 655366 1.5',
      'timestamptz -1 now()',
      "date -1 '2024-02-29'::date",
      "interval -1 'P1DT2.5S'::interval",
      "float8 -1 '-1.5e3'::double precision",
    ],
    isRefusal: isMalformed,
    run: (input) => columnsIn(input).map((each) => defaultOf(each, each.text, each.column)),
  },
]
