import {
  type EmbeddedBroker,
  type EmbeddedCluster,
  type EmbeddedKafka,
  type Reports,
  type StartBrokerOptions,
  type StartClusterOptions,
  startBroker,
  startCluster,
} from 'ottla'
import { test as base, expect, type TestAPI, type TestContext } from 'vitest'
import { writeArtefact } from '../../env/node/artefact.ts'
import { type BrokerMatchers, matchers } from './matchers.ts'
import { finishMatchers } from './unawaited.ts'

declare module 'vitest' {
  interface Matchers<T> extends BrokerMatchers {}
}

expect.extend(matchers)

type Fixtures = { brokerOptions: StartBrokerOptions; broker: EmbeddedBroker }
type ClusterFixtures = { clusterOptions: StartClusterOptions; cluster: EmbeddedCluster }

/**
 * Vitest's `test` with a broker: `test('…', async ({ broker }) => …)`. Each test that uses it gets
 * its own, so tests can run concurrently. Options for `startBroker` are set with `test.extend({
 * brokerOptions: { topics: ['orders'] } })`. If OTTLA_RECORDINGS names a folder, failed tests save
 * the requests and responses of their clients there.
 */
export const test: TestAPI<Fixtures> = base.extend<Fixtures>({
  brokerOptions: {},
  broker: async ({ brokerOptions, task, onTestFailed }, use) => {
    const broker = await startBroker(brokerOptions)
    onTestFailed(() => explain(broker, task))
    await use(broker)
    await finish(broker, task)
  },
})

/** Like `test`, with a `cluster`. Its options for `startCluster` are `clusterOptions`. */
export const clusterTest: TestAPI<ClusterFixtures> = base.extend<ClusterFixtures>({
  clusterOptions: {},
  cluster: async ({ clusterOptions, task, onTestFailed }, use) => {
    const cluster = await startCluster(clusterOptions)
    onTestFailed(() => explain(cluster, task))
    await use(cluster)
    await finish(cluster, task)
  },
})

async function finish(kafka: EmbeddedKafka & Reports, task: TestContext['task']): Promise<void> {
  try {
    // A failed test's matchers are not awaited, since one that timed out may still be waiting.
    if (task.result?.state !== 'fail') await finishMatchers(kafka)
  } finally {
    // The seed is worth a line only if the test fails, which `explain` then sees to.
    kafka.chaos()
    await kafka.close()
  }
}

/** Adds what `like` and chaos did to the error of a failed test, and keeps its recording. */
function explain(kafka: EmbeddedKafka & Reports, task: TestContext['task']): void {
  const [text, error] = [kafka.explain(), task.result?.errors?.[0]]
  if (text !== '' && error?.message.includes(text) === false) error.message += `\n${text}`
  keepRecording(kafka, task)
}

/**
 * Saves the requests and answers of a failed test to a file in the folder OTTLA_RECORDINGS, if that
 * is set.
 */
function keepRecording({ recorder }: EmbeddedKafka, { id, name }: TestContext['task']): void {
  const folder = process.env['OTTLA_RECORDINGS']
  if (folder === undefined || folder === '') return
  const title = name.replace(/[^\p{L}\p{N}]+/gu, '-').slice(0, 80)
  writeArtefact(folder, `${title}-${id}.jsonl`, recorder.toJsonLines())
}
