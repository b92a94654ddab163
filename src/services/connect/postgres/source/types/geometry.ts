/** The shapes of PostgreSQL and of PostGIS, which Debezium sends in Well-Known Binary. */
import type { Value } from '../../../data/schema.ts'
import {
  type ColumnType,
  columnType,
  lossy,
  mapOf,
  optional,
  plain,
  struct,
} from './column-type.ts'

const PREFIX = 'io.debezium.data.geometry.'
const [POINT_CODE, LINE_STRING_CODE, POLYGON_CODE] = [1, 2, 3]
const HAS_SRID = 0x2000_0000
const EMPTY_COLLECTION = '010700000000000000'
const [DOUBLE, BYTES, SRID] = [plain('float64'), plain('bytes'), optional(plain('int32'))]

const POINT = struct(
  `${PREFIX}Point`,
  { x: DOUBLE, y: DOUBLE, wkb: optional(BYTES), srid: SRID },
  { version: 1, doc: 'Geometry (POINT)' },
)
const GEOMETRY = struct(
  `${PREFIX}Geometry`,
  { wkb: BYTES, srid: SRID, extensions: optional(mapOf(plain('string'), plain('string'))) },
  { version: 2, doc: 'Geometry' },
)
const GEOGRAPHY = struct(
  `${PREFIX}Geography`,
  { wkb: BYTES, srid: SRID },
  { version: 1, doc: 'Geography' },
)
const CIRCLE = struct(
  `${PREFIX}Circle`,
  { center: POINT, radius: DOUBLE },
  { version: 1, doc: 'Geometry (CIRCLE)' },
)
const LINE = struct(
  `${PREFIX}Line`,
  { a: DOUBLE, b: DOUBLE, c: DOUBLE },
  { version: 1, doc: 'Geometry (LINE)' },
)

function numbersOf(text: string): number[] {
  return (text.match(/[^()[\]<>{},]+/g) ?? []).map(Number)
}

/** Returns a shape in Well-Known Binary. `integers` are the code of the shape and its counts. */
function wkbOf(integers: readonly number[], coordinates: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(1 + 4 * integers.length + 8 * coordinates.length)
  let at = bytes.writeUInt8(1)
  for (const integer of integers) at = bytes.writeUInt32LE(integer, at)
  for (const coordinate of coordinates) at = bytes.writeDoubleLE(coordinate, at)
  return bytes
}

function pointOf([x = 0, y = 0]: readonly number[]): Value {
  return [x, y, wkbOf([POINT_CODE], [x, y]), null]
}

function lineOf(coordinates: readonly number[], extensions: Record<string, string>): Value {
  const wkb = wkbOf([LINE_STRING_CODE, coordinates.length / 2], coordinates)
  return [wkb, null, Object.entries(extensions)]
}

function polygonOf(ring: readonly number[], type: string): Value {
  return [wkbOf([POLYGON_CODE, 1, ring.length / 2], ring), null, [['type', type]]]
}

function box(text: string): Value {
  const [x1 = 0, y1 = 0, x2 = 0, y2 = 0] = numbersOf(text)
  return polygonOf([x1, y1, x1, y2, x2, y2, x2, y1, x1, y1], 'box')
}

function isClosed(ring: readonly number[]): boolean {
  return ring[0] === ring.at(-2) && ring[1] === ring.at(-1)
}

function polygon(text: string): Value {
  const ring = numbersOf(text)
  return polygonOf(isClosed(ring) ? ring : ring.concat(ring.slice(0, 2)), 'polygon')
}

function circle(text: string): Value {
  const numbers = numbersOf(text)
  return [pointOf(numbers), numbers[2] ?? 0]
}

function postgis(text: string): Value[] {
  const wkb = Buffer.from(text, 'hex')
  const integerAt = (at: number) => (wkb[0] === 0 ? wkb.readInt32BE(at) : wkb.readInt32LE(at))
  return [wkb, integerAt(1) & HAS_SRID ? integerAt(5) : null]
}

const alwaysOptional = (schema: typeof POINT, read: ColumnType['read']): ColumnType => ({
  schema: optional(schema),
  read,
  zero: null,
})

export const SHAPES: Readonly<Record<string, ColumnType>> = {
  point: columnType(POINT, (text) => pointOf(numbersOf(text)), '(0,0)'),
  box: alwaysOptional(GEOMETRY, box),
  lseg: alwaysOptional(GEOMETRY, (text) => lineOf(numbersOf(text), { type: 'lseg' })),
  path: alwaysOptional(GEOMETRY, (text) =>
    lineOf(numbersOf(text), { type: 'path', closed: `${text.startsWith('(')}` }),
  ),
  polygon: lossy(alwaysOptional(GEOMETRY, polygon), 'a last point that repeats the first', (text) =>
    isClosed(numbersOf(text)),
  ),
  circle: alwaysOptional(CIRCLE, circle),
  line: alwaysOptional(LINE, numbersOf),
  geometry: alwaysOptional(GEOMETRY, (text) => [...postgis(text), null]),
  geography: columnType(GEOGRAPHY, postgis, EMPTY_COLLECTION),
}
