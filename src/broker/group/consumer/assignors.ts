import type { Assignor } from '../assignor.ts'
import { assignRanges } from './range-assignor.ts'
import { assignUniformly } from './uniform-assignor.ts'

/** The server-side assignors of consumer groups, by Kafka's names. */
export const assignors = {
  uniform: assignUniformly,
  range: assignRanges,
} as const satisfies Record<string, Assignor>

export type AssignorName = keyof typeof assignors
