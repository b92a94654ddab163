/** The types of PostgreSQL, each with values at its edges. */

export interface SqlType {
  readonly name: string
  /** Expressions. All of them must arrive. */
  readonly values: readonly string[]
  /** Debezium's schemas cannot hold these, at least in their default modes. */
  readonly lossy?: readonly string[] | undefined
  /** Large enough for TOAST. */
  readonly large?: string | undefined
  /** A default that is a function, with one result in a statement. */
  readonly call?: string | undefined
  /** Whether equal values may have different texts, as 1.5 and 1.50 do. */
  readonly hasSpellings?: boolean | undefined
  /** Whether the source may leave such a column out. */
  readonly isUnknown?: boolean | undefined
  readonly hasUnknownArrays?: boolean
  /** Whether a column that the sink creates has another form, such as JSON or bytes. */
  readonly needsOwnColumn?: boolean | undefined
}

export const OWN_TYPES = `create extension hstore; create extension ltree; create extension citext;
  create type mood as enum ('sad', 'very, "very" glad', 'NULL');
  create type pair as (a int, b text);
  create type floatrange as range (subtype = float8)`

const literals = (...texts: string[]) => texts.map((text) => `'${text.replaceAll("'", "''")}'`)
const type = (name: string, texts: string[], more: Partial<SqlType> = {}): SqlType => ({
  name,
  values: literals(...texts),
  ...more,
})

const TEXTS = ['', ' a ', 'NULL', `tab\t line\n \\ "q" 'a' {b,c} é 😀`, '007', 'now()']
const LONG = { large: "repeat('long ', 600)", call: 'current_database()' }
const JSONS = ['null', '{}', '"a"', '[1, null]', '{"b": 1,  "a": 12345678901234567890.10}']
const LONG_JSON = { large: "to_json(repeat('x', 3000))", call: 'to_json(now())' }
const INFINITE = ['infinity', '-infinity']
const FLOATS = ['0', '-0', '0.1', 'NaN', ...INFINITE]
const DAYS = ['1970-01-01', '2024-02-29', '1582-10-10', '0001-01-01 BC', '4713-01-01 BC']
const STAMPS = [...DAYS, ...INFINITE, '1969-12-31 23:59:59.999999', '20000-03-31 02:30:00.5']
const LAST_STAMP = '294276-12-31 23:59:59'
const NOW = { call: 'now()' }
const PID = { call: 'pg_backend_pid() % 1000 + 1' }
const NO_ARRAYS = { hasUnknownArrays: true }
const OWN = { needsOwnColumn: true }
const UNKNOWN = { isUnknown: true, ...OWN }

export const KEY_TYPES = {
  integer: (n: number) => `${n}`,
  bigint: (n: number) => `${n} + 9007199254740993`,
  text: (n: number) => `'"key" ${n}'`,
  uuid: (n: number) => `md5('${n}')::uuid`,
  date: (n: number) => `date '1969-12-29' + ${n}`,
  'numeric(8,2)': (n: number) => `${n} - 3.25`,
  timestamp: (n: number) => `timestamp '2024-01-01' + interval '${n} microseconds'`,
  'timestamp(3)': (n: number) => `timestamp '2024-01-01' + interval '${n} seconds'`,
}

export const SQL_TYPES: readonly SqlType[] = [
  type('boolean', ['t', 'f'], { call: 'isfinite(now())' }),
  type('smallint', ['0', '-32768', '32767'], PID),
  type('integer', ['0', '7', '-2147483648', '2147483647'], PID),
  type('bigint', ['0', '9007199254740993', '-9223372036854775808', '9223372036854775807'], PID),
  type('oid', ['0', '4294967295']),
  type('real', [...FLOATS, '1e-45', '3.4028235e38', '16777216', '1.1754944e-38'], PID),
  type('float8', [...FLOATS, '5e-324', '1.7976931348623157e308', '1e23'], { call: 'pi()' }),
  type('numeric', ['0', '1.500', '-1e-40', '1e60', '1234'], {
    lossy: literals('NaN', ...INFINITE),
    large: "repeat('7', 6000)",
    hasSpellings: true,
    ...PID,
  }),
  type('numeric(10,2)', ['0', '-1.28', '99999999.99'], { lossy: literals('NaN'), ...PID }),
  type('numeric(40,0)', ['0', '1234', `-${'9'.repeat(40)}`]),
  type('money', ['0', '-92233720368547758.08', '92233720368547758.07'], NO_ARRAYS),
  type('text', TEXTS, LONG),
  type('varchar(4000)', TEXTS, LONG),
  type('char(40)', TEXTS),
  type('citext', TEXTS, LONG),
  type('name', TEXTS, NO_ARRAYS),
  type('"char"', ['a', '', '\\', '\\377']),
  type('bytea', ['', '\\x00ff5c0a', 'NULL'], { large: LONG.large }),
  type('json', JSONS, LONG_JSON),
  type('jsonb', JSONS, LONG_JSON),
  type('xml', ['', '<a b="c">d</a>'], { large: LONG.large, ...NO_ARRAYS }),
  type('uuid', ['0'.repeat(32), 'f'.repeat(32)], { call: 'md5(now()::text)' }),
  type('mood', ['sad', 'very, "very" glad', 'NULL']),
  type('hstore', ['', 'a=>1, "b \\"c"=>NULL', '__proto__=>""'], {
    large: `hstore('a', ${LONG.large})`,
    ...OWN,
  }),
  type('ltree', ['', 'a.b']),
  type('tsvector', ['', "a:1A 'b c'"]),
  type('bit(1)', ['0', '1'], OWN),
  type('bit(10)', ['0000000000', '0000000011', '1000000011']),
  type('varbit(4)', ['1010', '0011'], { lossy: literals('', '11'), ...NO_ARRAYS }),
  type('varbit', ['', '1', '100000000'], { lossy: literals('0', '0011'), ...NO_ARRAYS }),
  type('date', [...DAYS, ...INFINITE, '5874897-12-31'], NOW),
  type('time', ['00:00', '23:59:59.999999'], { lossy: literals('24:00'), ...NOW }),
  type('time(3)', ['00:00', '01:02:03.456'], NOW),
  type('timetz', ['00:00+00', '01:02:03.4+00'], { lossy: literals('01:00+05:30'), ...NOW }),
  type('timestamp', STAMPS, { lossy: literals(LAST_STAMP), ...NOW }),
  type('timestamp(3)', [...STAMPS, LAST_STAMP], NOW),
  type('timestamptz', [...STAMPS, LAST_STAMP, '2024-10-27 02:30:00.1234+02'], NOW),
  type('timestamptz(0)', STAMPS, NOW),
  type('interval', ['0', '3 days 04:05:06.000007', '-1 day +00:00:01.25', '-0.5 sec', '99 hours'], {
    lossy: literals('1 mon', '-178000000 years'),
    hasSpellings: true,
    ...NO_ARRAYS,
  }),
  type('interval day to minute', ['0', '-2 days -03:04'], { hasSpellings: true, ...NO_ARRAYS }),
  type('inet', ['192.0.2.1/24', '::1']),
  type('cidr', ['192.0.2.0/24', '::/0']),
  type('macaddr', ['08:00:2b:01:02:03']),
  type('macaddr8', ['08:00:2b:01:02:03:04:05']),
  type('int4range', ['empty', '(,)', '[1,5]']),
  type('int8range', ['empty', '[1,9007199254740993)']),
  type('numrange', ['empty', '(1.50,NaN]']),
  type('daterange', ['empty', '[-infinity,0044-03-15 BC)']),
  type('tsrange', ['empty', '[2020-01-01 10:00,infinity]']),
  type('tstzrange', ['empty', '[2020-01-01 10:00+02,)']),
  type('point', ['(0,-0)', '(1.5,-2e300)', '(NaN,Infinity)'], NO_ARRAYS),
  type('box', ['(1,2),(-3,0.1)', '(0,0),(0,0)'], OWN),
  type('lseg', ['[(1,2),(-3,Infinity)]'], OWN),
  type('path', ['[(1,2),(3,4),(1,2)]', '((1,2),(3,4))'], OWN),
  type('polygon', ['((0,0),(1,1),(2,0))', '((1,1))'], OWN),
  type('circle', ['<(1,-2),0.5>'], OWN),
  type('line', ['{1,-1,0.25}'], OWN),
  type('pair', ['(1,"a, b")', '(,)'], { large: `row(1, ${LONG.large})`, ...UNKNOWN }),
  type('floatrange', ['empty', '[0.5,)'], UNKNOWN),
  type('int4multirange', ['{}', '{[1,3),[5,7)}'], UNKNOWN),
  type('tsquery', ['a & !b'], UNKNOWN),
  type('jsonpath', ['$.a[*]'], UNKNOWN),
  type('pg_lsn', ['FFFFFFFF/0'], UNKNOWN),
  type('pg_snapshot', ['10:20:14'], UNKNOWN),
  type('xid8', ['18446744073709551615'], UNKNOWN),
  type('tid', ['(1,2)'], UNKNOWN),
  type('regclass', ['pg_class'], UNKNOWN),
]

export function arrayOf(item: SqlType): SqlType {
  const list = (values: readonly string[]) => `array[${values.map((v) => `${v}::${item.name}`)}]`
  const last = `${item.values.at(-1)}::${item.name}`
  const withNull = `array[null, ${last}]`
  const holdsNull = item.name !== 'mood' && !item.isUnknown
  return {
    name: `${item.name}[]`,
    values: ["'{}'", list(item.values), ...(holdsNull ? [withNull] : [])],
    lossy: [
      withNull,
      `array_fill(${last}, '{2,2}')`,
      `array_fill(${last}, '{2}', '{0}')`,
      ...(item.lossy ? [list(item.lossy)] : []),
    ],
    large: `array_fill(${last}, array[2200 / least(pg_column_size(${last}), 8)])`,
    hasSpellings: item.hasSpellings,
    isUnknown: item.isUnknown || item.hasUnknownArrays,
    needsOwnColumn: item.needsOwnColumn,
  }
}
