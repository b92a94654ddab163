import { RELEASES } from '../like/releases.ts'
import type { KeyRows } from './row.ts'

export const testingKeys = {
  'ottla.like': {
    type: 'string',
    default: null,
    values: RELEASES,
    doc: 'A release of Kafka whose APIs, defaults and refusals the broker takes on, like `--like`.',
  },
} as const satisfies KeyRows
