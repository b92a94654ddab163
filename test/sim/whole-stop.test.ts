import { expect, it } from 'vitest'
import { WholeStop } from './whole-stop.ts'

const SEEDS = Array.from({ length: 40 }, (_, at) => at + 1)
const NOT_UPLOADED = 'stopping with records that were not uploaded'

it('after all nodes have stopped, the bucket has all that was acknowledged, or a node says so', {
  tags: 'system',
  timeout: 300_000,
}, async () => {
  let incompleteRuns = 0
  for (const seed of SEEDS) {
    const run = await new WholeStop(seed).start()
    await run.stop()
    const said = run.linesWith(NOT_UPLOADED).join()
    expect
      .soft(
        run.incomplete.filter((name) => !said.includes(name)),
        `SEED=${seed}`,
      )
      .toEqual([])
    if ((await run.backedUp()) < run.committed) {
      expect.soft(run.linesWith('stopping without a last backup'), `SEED=${seed}`).not.toEqual([])
    }
    if (run.incomplete.length > 0) incompleteRuns++
    await run.startAgain()
    expect(
      run.bucket.keys().filter((key) => key.includes('stray')),
      `SEED=${seed}`,
    ).toEqual([])
  }
  // A warning must be the exception.
  expect(incompleteRuns).toBeLessThan(SEEDS.length / 10)
})

// With these seeds, a successor that knows a lower high watermark uploads before the former leader.
it.each([120, 155, 179, 180, 185])(
  'the backup has the last commit of a leader whose successor stops too, with seed %i',
  { tags: 'system' },
  async (seed) => {
    const run = await new WholeStop(seed).start()
    await run.stop()
    expect(await run.backedUp()).toBeGreaterThanOrEqual(run.committed)
  },
)

it.each([0, 1, 2])(
  'node %i alone stops without waiting for records to be uploaded',
  { tags: 'system' },
  async (id) => {
    const run = await new WholeStop(1).start()
    run.bucket.outage = 'hang'
    await run.world.finish(run.cluster.brokers[id]!.stop(), 8_000, 'the stop')
    expect(run.linesWith(NOT_UPLOADED)).toEqual([])
  },
)
