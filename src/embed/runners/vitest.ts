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
import { writeArtefact } from '../../env/node/disk/artefact.ts'
import { matchers } from './matchers.ts'
import { finishMatchers } from './unawaited.ts'
import './vitest-matchers.ts'

expect.extend(matchers)

type Fixtures = { brokerOptions: StartBrokerOptions; broker: EmbeddedBroker }
type ClusterFixtures = { clusterOptions: StartClusterOptions; cluster: EmbeddedCluster }

/**
 * Vitest's `test` with a broker: `test('…', async ({ broker }) => …)`. Each test that uses it gets
 * its own, so tests can run concurrently. Options for `startBroker` are set with `test.extend({
 * brokerOptions: { topics: ['orders'] } })`. If OTTLA_RECORDINGS names a folder, failed tests save
 * the requests and responses of their clients there.
 */
export const test: TestAPI<Fixtures> = extending('brokerOptions')<Fixtures>({
  brokerOptions: {},
  broker: async ({ brokerOptions, task, signal, onTestFailed, onTestFinished }, use) =>
    lend(await startBroker(brokerOptions), { task, signal, onTestFailed, onTestFinished }, use),
})

/** Like `test`, with a `cluster`. Its options for `startCluster` are `clusterOptions`. */
export const clusterTest: TestAPI<ClusterFixtures> = extending('clusterOptions')<ClusterFixtures>({
  clusterOptions: {},
  cluster: async ({ clusterOptions, task, signal, onTestFailed, onTestFinished }, use) =>
    lend(await startCluster(clusterOptions), { task, signal, onTestFailed, onTestFinished }, use),
})

/**
 * Returns `extend` for a test that has these fixtures. Vitest 4.0 gives a fixture the options that it
 * was defined with, and ignores later ones. There, all are defined again, unless another one is replaced.
 */
function extending(options: string, defined: object = {}): typeof base.extend {
  if (Reflect.has(base, 'override')) return base.extend.bind(base)
  const extend = (more: object): unknown => {
    if (Object.keys(more).some((name) => name !== options && name in defined)) {
      return base.extend<object>(defined).extend<object>(more)
    }
    const all = { ...defined, ...more }
    return Object.assign(base.extend<object>(all), { extend: extending(options, all) })
  }
  return extend as typeof base.extend
}

type Context = Pick<TestContext, 'task' | 'signal' | 'onTestFailed' | 'onTestFinished'>

async function lend<Kafka extends EmbeddedKafka & Reports>(
  kafka: Kafka,
  { task, signal, onTestFailed, onTestFinished }: Context,
  use: (kafka: Kafka) => Promise<void>,
): Promise<void> {
  // A test that times out is explained at once, before its cleanup stops the consumers.
  let atTimeout: string | undefined
  signal.addEventListener('abort', () => {
    atTimeout = kafka.explain()
  })
  onTestFailed(() => {
    explain(atTimeout ?? kafka.explain(), task)
    keepRecording(kafka, task)
  })
  // The broker closes after the fixture's end and all callbacks of `onTestFinished`, of which the
  // first runs last. Only with `aroundEach` does the fixture end later than they.
  let holders = 2
  const release = async () => {
    if (--holders > 0) return
    // The seed is worth a line only if the test fails, which `explain` then sees to.
    kafka.chaos()
    await kafka.close()
  }
  onTestFinished(release)
  await use(kafka)
  try {
    // A failed test's matchers are not awaited, since one that timed out may still be waiting.
    if (task.result?.state !== 'fail') await finishMatchers(kafka)
  } finally {
    await release()
  }
}

/** Adds a text to the error of a failed test. */
function explain(text: string, task: TestContext['task']): void {
  const error = task.result?.errors?.[0]
  if (text !== '' && error?.message.includes(text) === false) error.message += `\n${text}`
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
