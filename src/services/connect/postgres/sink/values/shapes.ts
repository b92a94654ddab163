/** The text of PostgreSQL's geometric types, from Debezium's structs with or without a schema. */
import { memberOf, numberIn } from '../../../data/members.ts'
import { type Data, NO_DATA } from '../../../data/schema.ts'
import { DataError } from '../../../errors.ts'
import { floatText } from './literals.ts'

/** How a line string and a polygon with one ring begin in little-endian Well-Known Binary. */
const LINE_STRING = Buffer.from('0102000000', 'hex')
const POLYGON = Buffer.from('010300000001000000', 'hex')
const POINT_BYTES = 16

/** The converter for each geometric column type. Each throws `DataError`. */
export const SHAPES: ReadonlyMap<string, (shape: Data) => string> = new Map([
  ['point', point],
  ['line', (shape) => `{${numbers(shape, 'a', 'b', 'c')}}`],
  ['circle', (shape) => `<${point(part(shape, 'center'))},${numbers(shape, 'radius')}>`],
  ['lseg', (shape) => `[${points(shape, LINE_STRING)}]`],
  ['path', path],
  ['box', box],
  ['polygon', polygon],
])

function point(shape: Data): string {
  return `(${numbers(shape, 'x', 'y')})`
}

function path(shape: Data): string {
  const all = points(shape, LINE_STRING)
  return extension(shape, 'closed') === 'true' ? `(${all})` : `[${all}]`
}

function box(shape: Data): string {
  const [corner, , opposite] = points(shape, POLYGON)
  return extension(shape, 'type') === 'box' ? `${corner},${opposite}` : refuse()
}

/** Returns the text of a polygon, without the last point of the ring, which repeats the first. */
function polygon(shape: Data): string {
  const ring = points(shape, POLYGON)
  return `(${ring.length > 1 && ring[0] === ring.at(-1) ? ring.slice(0, -1) : ring})`
}

function part(shape: Data, name: string): Data {
  return memberOf(shape, name) ?? NO_DATA
}

function numbers(shape: Data, ...names: string[]): string[] {
  return names.map((name) => {
    const data = part(shape, name)
    const isNotFinite = typeof data.value === 'string' && /^(NaN|-?Infinity)$/.test(data.value)
    return floatText(isNotFinite ? Number(data.value) : (numberIn(data) ?? refuse()))
  })
}

function extension(shape: Data, name: string): unknown {
  const map = part(shape, 'extensions')
  if (!Array.isArray(map.value)) return part(map, name).value
  return map.value.filter(Array.isArray).find(([key]) => key === name)?.[1]
}

function points(shape: Data, head: Buffer): string[] {
  const { value } = part(shape, 'wkb')
  const wkb = typeof value === 'string' ? Buffer.from(value, 'base64') : value
  const start = head.length + 4
  if (!Buffer.isBuffer(wkb) || wkb.length < start || head.compare(wkb, 0, head.length) !== 0)
    refuse()
  const length = wkb.readUInt32LE(head.length)
  if (wkb.length !== start + length * POINT_BYTES) refuse()
  return Array.from({ length }, (_, index) => {
    const at = start + index * POINT_BYTES
    return `(${floatText(wkb.readDoubleLE(at))},${floatText(wkb.readDoubleLE(at + 8))})`
  })
}

function refuse(): never {
  throw new DataError("it is not Debezium's form of that shape")
}
