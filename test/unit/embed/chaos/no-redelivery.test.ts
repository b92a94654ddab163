import { describe, expect, it, onTestFinished } from 'vitest'
import { type EmbeddedKafka, startBroker, startCluster } from '../../../../src/embed/index.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { faultsOf } from '../check/scene.ts'
import { clientOf, consuming } from './scene.ts'

async function started(options = {}, start = startBroker) {
  const kafka = await start({
    host: HOST,
    topics: ['t'],
    seed: 1,
    chaos: { only: ['redelivery'], on: ['g*'] },
    check: { fail: ['no-redelivery'] },
    ...options,
  })
  onTestFinished(() => kafka.close())
  await kafka.produce('t', ['a'])
  return kafka
}

async function readToEnd(kafka: EmbeddedKafka) {
  const { consumer } = await consuming(kafka, ['t'])
  await kafka.caughtUp('g')
  await consumer.disconnect()
}

async function crashAtRepeat(kafka: EmbeddedKafka, groupId: string) {
  const retry = { retries: 0, restartOnFailure: async () => false }
  const consumer = await connected(clientOf(kafka).consumer({ groupId, retry }))
  const crashed = new Promise((resolve) => consumer.on('consumer.crash', resolve))
  let count = 0
  await consumer.subscribe({ topics: ['t'], fromBeginning: true })
  await consumer.run({
    async eachMessage() {
      if (++count > 1) throw new Error('duplicate key')
    },
  })
  await crashed
}

describe('no-redelivery', { timeout: 60_000 }, () => {
  it.each([
    ['broker', startBroker],
    ['cluster', startCluster],
  ])(
    'says nothing of a %s that has repeated all, also after a reset',
    { tags: 'system' },
    async (_, start) => {
      const kafka = await started({}, start)
      await readToEnd(kafka)
      expect([await kafka.findings(), kafka.chaos()?.warnings]).toEqual([[], []])
      await kafka.reset()
      expect([await kafka.findings(), kafka.chaos()?.warnings]).toEqual([[], []])
    },
  )

  it('finds a group that owes a repeat, also after a reset', async () => {
    const kafka = await started()
    await readToEnd(kafka)
    await crashAtRepeat(kafka, 'g2')
    expect(await faultsOf(kafka)).toEqual(['no-redelivery g2 t'])
    await kafka.reset()
    expect(await faultsOf(kafka)).toEqual(['no-redelivery g2 t'])
  })

  const misspelt = { only: ['redelivery'], on: ['h'] }

  it.each([
    [{ chaos: misspelt }, 'No group has handled a record twice'],
    [{ chaos: misspelt, check: { fail: ['no-redelivery:h'] } }, 'No group has handled'],
    [{ chaos: false }, 'redelivery is off'],
  ])('fails a run that has repeated nothing with %j', async (options, message) => {
    const kafka = await started(options)
    await readToEnd(kafka)
    await expect(kafka.close()).rejects.toThrow(message)
  })

  it('is no finding unless it is asked for', async () => {
    const kafka = await started({ chaos: misspelt, check: true })
    await readToEnd(kafka)
    expect(await kafka.findings()).toEqual([])
  })
})
