import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Controller } from '../../../../src/broker/controller/controller.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { Disk, Env } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { noHttp } from '../../../no-http.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { soleVoter } from '../quorum/sole-voter.ts'
import { ManualPartitions, registration } from './fixtures.ts'
import { apply, clusterOf, emptyModel, operation, run, startAgain } from './model.ts'

const CLUSTER = 'hEJPdJv4TGKzEwfe9YnAJA'

const noNetwork = () => Promise.reject(new Error('there is no network'))

async function startOn(disk: Disk, cleanShutdown: boolean, seed: number) {
  const clock = new NodeClock()
  const random = new SeededRandom(seed)
  const env: Env = {
    clock,
    random,
    disk,
    logger: quietLogger,
    http: noHttp,
    network: { listen: noNetwork, connect: noNetwork },
  }
  const config = BrokerConfig.of({ 'metadata.log.max.record.bytes.between.snapshots': '3000' })
  const store = new MetadataStore(CLUSTER)
  const metadataLog = soleVoter({
    env,
    config,
    directory: '/data',
    clusterId: CLUSTER,
    nodeId: 1,
    directoryId: CLUSTER,
    failed: (error) => {
      throw error
    },
  })
  const partitions = new ManualPartitions()
  const options = { clock, random, logger: quietLogger, config, brokerId: 1 }
  const controller = new Controller({ ...options, metadataLog, store, partitions })
  await controller.start()
  await controller.brokers.registerAlone(registration(1), cleanShutdown)
  return { controller, store }
}

describe('the controller on a real metadata log, compared with the model', () => {
  it('restores everything after restarts, from the log and from snapshots', async () => {
    const lives = fc.array(fc.record({ steps: fc.array(operation), clean: fc.boolean() }), {
      minLength: 1,
      maxLength: 4,
    })
    await fc.assert(
      fc.property(lives, async (all) => {
        const disk = new MemoryDisk()
        const model = emptyModel()
        const producerIds = new Set<number>()
        for (const [index, { steps, clean }] of all.entries()) {
          const { controller, store } = await startOn(disk, clean, index + 1)
          startAgain(model, clean)
          expect(clusterOf(store.current)).toEqual(model.cluster)
          for (const step of steps) {
            const { code } = apply(model, step)
            expect(await run(controller, step)).toBe(code)
            expect(clusterOf(store.current)).toEqual(model.cluster)
          }
          const producerId = await controller.allocateProducerId()
          expect(producerIds.has(producerId)).toBe(false)
          producerIds.add(producerId)
          await controller.stop()
        }
      }),
      { numRuns: 40 },
    )
  })
})
