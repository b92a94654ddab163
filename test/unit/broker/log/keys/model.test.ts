import { it } from 'vitest'
import { walkWithModel } from './model.ts'

const FIRST = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const seeds = Array.from(
  { length: Number(process.env['OTTLA_TEST_RUNS'] ?? 4) },
  (_, index) => FIRST + index,
)

it.each(seeds)('the key index says what a scan of the log says (seed %i)', (seed) =>
  walkWithModel(seed, 25),
)
