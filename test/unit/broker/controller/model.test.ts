import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { DurableLog } from './fixtures.ts'
import { startNode } from './fixtures.ts'
import {
  apply,
  clusterOf,
  copyOf,
  emptyModel,
  type Model,
  type Operation,
  operation,
  run,
  startAgain,
} from './model.ts'

/**
 * One run of the controller: operations in sequence, then concurrent ones, of which only the first
 * few batches survive a crash.
 */
interface Life {
  readonly inTurn: Operation[]
  readonly atOnce: Operation[]
  readonly survivingBatches: number
}

const life: fc.Arbitrary<Life> = fc.record({
  inTurn: fc.array(operation, { maxLength: 8 }),
  atOnce: fc.array(operation, { maxLength: 6 }),
  survivingBatches: fc.nat({ max: 6 }),
})

describe('the controller compared with a model', () => {
  it('does the same as the model, even after crashes at any point', async () => {
    await fc.assert(
      fc.property(fc.array(life, { minLength: 1, maxLength: 4 }), async (lives) => {
        const durable: DurableLog = { batches: [] }
        let model = emptyModel()
        for (const [index, { inTurn, atOnce, survivingBatches }] of lives.entries()) {
          const clean = index === 0
          const node = await startNode({ durable, cleanShutdown: clean, seed: index + 1 })
          startAgain(model, clean)
          expect(clusterOf(node.store.current)).toEqual(model.cluster)
          for (const step of inTurn) {
            const { code } = apply(model, step)
            expect(await run(node.controller, step)).toBe(code)
            expect(clusterOf(node.store.current)).toEqual(model.cluster)
          }
          node.metadataLog.held = true
          // Concurrent requests for the same topic on demand share one
          // attempt, so the result of the second one depends on timing.
          const concurrent = atOnce.filter(({ kind }) => kind !== 'onDemand')
          const responses = concurrent.map((step) => run(node.controller, step))
          node.metadataLog.commit(survivingBatches)
          model = survivors(model, concurrent, survivingBatches)
          node.metadataLog.fail()
          await Promise.all(responses)
          expect(clusterOf(node.store.current)).toEqual(model.cluster)
        }
      }),
      { numRuns: 150 },
    )
  })
})

function survivors(before: Model, steps: readonly Operation[], batches: number): Model {
  const model = copyOf(before)
  let left = batches
  for (const step of steps) {
    const trial = copyOf(model)
    if (!apply(trial, step).wrote) continue
    if (left-- === 0) break
    apply(model, step)
  }
  return model
}
