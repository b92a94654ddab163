import type { Data, Schema, Value } from '../../../../../src/services/connect/data/schema.ts'
import { itemsOf } from '../../../../../src/services/connect/data/values.ts'
import { ALL_ROWS, ALL_TYPES, optional } from '../all-types.ts'
import { eventsOf } from '../transforms/change-events.ts'

/** These have null in an array. */
const UNFIT = ['point', 'points', 'matrix', 'byId']
const fits = (_: unknown, index: number) => !UNFIT.includes(ALL_TYPES.fields[index]!.name)
const int32: Schema = { type: 'int32', isOptional: false }

const event = eventsOf({
  ...Object.fromEntries(ALL_TYPES.fields.filter(fits).map(({ name, schema }) => [name, schema])),
  id: int32,
  state: optional('string', { defaultValue: 'né"w\\\n' }),
  counts: { type: 'array', isOptional: true, items: int32 },
})
const MORE: Value[][] = [
  [-1, 'paid', [0, -5]],
  [0, '', []],
  [1, null, null],
]

/** Inserts of all types that Protobuf can hold. The last has only nulls beside its id. */
export const EVENTS: readonly Data[] = ALL_ROWS.map(
  (row, index) => event('c', null, [...itemsOf(row).filter(fits), ...MORE[index]!]).value,
)
