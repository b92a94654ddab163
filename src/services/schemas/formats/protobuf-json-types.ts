import type { DescMessage } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'

/** Well-known types that JSON has as a string. */
export const AS_STRING: ReadonlyMap<string, readonly [DescMessage, example: string]> = new Map([
  ['google.protobuf.Timestamp', [wkt.TimestampSchema, 'a time like 2030-01-31T12:00:00Z']],
  ['google.protobuf.Duration', [wkt.DurationSchema, 'a duration like 1.5s']],
  ['google.protobuf.FieldMask', [wkt.FieldMaskSchema, 'paths like user.displayName,photo']],
])
/** The well-known types that stand for arbitrary JSON. */
export const AS_JSON = new Map<string, DescMessage>([
  ['google.protobuf.Struct', wkt.StructSchema],
  ['google.protobuf.Value', wkt.ValueSchema],
  ['google.protobuf.ListValue', wkt.ListValueSchema],
])
export const WRAPPER = /^google\.protobuf\.(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/
