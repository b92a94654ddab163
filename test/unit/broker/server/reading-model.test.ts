import { expect, test } from 'vitest'
import { ModelRun } from './model-run.ts'

const FIRST_SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const RUNS = Number(process.env['OTTLA_TEST_RUNS'] ?? 60)

test.each(Array.from({ length: RUNS }, (_, index) => FIRST_SEED + index))(
  'no request is lost, stalls or takes too much memory, and urgent ones are read (seed %i)',
  async (seed) => {
    expect(await new ModelRun(seed).run()).toEqual({})
  },
)
