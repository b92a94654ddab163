import { ErrorCode, type MirrorDescription, type ProducerPace, type StopProgress } from '#protocol'
import { countWithNoun } from '../../../base/plural.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ToolContext } from '../context.ts'
import type { Output } from '../ottla/output.ts'
import { ask } from './ask.ts'
import { lagText } from './views.ts'
import { seconds, Waiting } from './waiting.ts'

export interface StopPlan {
  readonly name: string
  readonly topics: readonly string[]
  readonly isForced: boolean
  readonly timeoutMs: number
  /** How long the source must get no writes. By default it depends on the producers' pauses. */
  readonly quietMs: number | undefined
}

/** The default quiet time is this multiple of a producer's longest pause, within these bounds. */
const QUIET_PAUSES = 2
const MIN_QUIET_MS = 2_000
const MAX_QUIET_MS = 120_000
/** How long to wait for elections at the source. Kafka takes 9 s to notice a dead broker. */
const ELECTION_MS = 30_000

/** Stops a mirror, or some of its topics. Resolves when the topics accept writes. */
export async function stopMirror(
  client: KafkaClient,
  context: ToolContext,
  plan: StopPlan,
): Promise<Output> {
  const { name, topics: wanted, isForced } = plan
  const waiting = new Waiting(context, plan.timeoutMs)
  const describe = async () => (await ask(client, 'describe', name, null))[0]
  try {
    const before = isForced ? await describe() : undefined
    const { topics, warnings, lateRecords } = await untilStopped(client, plan, waiting, describe)
    for (;;) {
      const described = await describe()
      const left = described?.topics.filter(
        ({ topic, state }) =>
          state !== 'stopped' && (wanted.length === 0 || wanted.includes(topic)),
      )
      if (left === undefined || left.length === 0) break
      const text = `waiting until ${left[0]?.topic} accepts writes${problemText(described)}`
      await waiting.goOn(text, 'the mirror is stopped:')
    }
    const output = outputOf(plan, topics, [...warnings, ...lossIn(before, topics)])
    return { ...output, isFailure: lateRecords > 0 }
  } finally {
    waiting.clear()
  }
}

async function untilStopped(
  client: KafkaClient,
  { name, topics, isForced, quietMs: chosenMs }: StopPlan,
  waiting: Waiting,
  describe: () => Promise<MirrorDescription | undefined>,
): Promise<StopProgress> {
  const { clock } = client.world
  let last: StopProgress | undefined
  let pace: ProducerPace | undefined
  let changedMs = clock.monotonicMs()
  let isWritten = false
  for (;;) {
    const quietMs = clock.monotonicMs() - changedMs
    const leftMs = (chosenMs ?? quietTimeFor(pace)) - quietMs
    const expectedSourceEnd = leftMs <= 0 ? (last?.sourceEnd ?? null) : null
    const heedsPace = chosenMs === undefined && quietMs < MAX_QUIET_MS
    const maxPauseMs = heedsPace ? quietMs / QUIET_PAUSES : undefined
    const request = { topics, isForced, expectedSourceEnd, maxPauseMs }
    const progress = await despiteElections(client, waiting, () =>
      ask(client, 'stop', name, request),
    )
    if (progress.hasStopped) {
      return { ...progress, warnings: [...paceWarnings(progress, quietMs), ...progress.warnings] }
    }
    pace = progress.pace ?? pace
    if (progress.sourceEnd !== last?.sourceEnd) {
      isWritten = last !== undefined
      changedMs = clock.monotonicMs()
    } else if (quietMs >= MIN_QUIET_MS) isWritten = false
    const isStuck = progress.lagRecords !== 0 && progress.lagRecords === last?.lagRecords
    last = progress
    const problem = isStuck ? problemText(await describe()) : ''
    const quiet = quietText(pace, clock.monotonicMs() - changedMs, chosenMs ?? quietTimeFor(pace))
    await waiting.goOn(progressText(progress, isWritten, quiet) + problem, 'not stopped:')
  }
}

function quietTimeFor(pace: ProducerPace | undefined): number {
  return Math.min(Math.max(MIN_QUIET_MS, QUIET_PAUSES * (pace?.pauseMs ?? 0)), MAX_QUIET_MS)
}

/** Retries while the source cluster elects new leaders, after it has lost a broker. */
async function despiteElections(
  { world: { clock } }: KafkaClient,
  waiting: Waiting,
  attempt: () => Promise<StopProgress>,
): Promise<StopProgress> {
  const untilMs = clock.monotonicMs() + ELECTION_MS
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      const isAway = error instanceof BrokerError && error.code === ErrorCode.BROKER_NOT_AVAILABLE
      if (!isAway || clock.monotonicMs() > untilMs) throw error
      await waiting.goOn(error.message.replace('not stopped: ', ''), 'not stopped:')
    }
  }
}

function progressText(progress: StopProgress, isWritten: boolean, quiet: string): string {
  const {
    lagRecords,
    undecided,
    readingGroups: [group],
  } = progress
  const lag = `lag ${countWithNoun(lagRecords ?? 0, 'record')}`
  if (isWritten) return `${lag}; producers still write at the source`
  if (undecided.length > 0) return `${lag}; a transaction is open at the source in ${undecided[0]}`
  if (group !== undefined) return `${lag}; stop the consumers at the source of the group ${group}`
  return lagRecords === 0 ? quiet : lag
}

function quietText(pace: ProducerPace | undefined, quietMs: number, neededMs: number): string {
  const quiet = `quiet for ${seconds(Math.min(quietMs, neededMs))} s of ${seconds(neededMs)} s`
  return `${quiet}; ${pace ? paceText(pace) : 'making sure that nobody writes at the source'}`
}

function paceText({ topic, pauseMs }: ProducerPace): string {
  return `a producer of ${topic} pauses for up to ${seconds(pauseMs)} s`
}

function paceWarnings({ pace }: StopProgress, quietMs: number): string[] {
  if (pace === undefined || QUIET_PAUSES * pace.pauseMs <= quietMs) return []
  const quiet = `the source was quiet for only ${seconds(quietMs)} s`
  return [`${paceText(pace)}, and ${quiet}; make sure that it no longer writes there`]
}

function problemText(described: MirrorDescription | undefined): string {
  const [first] = described?.problems ?? []
  if (first === undefined) return ''
  return `; ${first.topic === null ? '' : `${first.topic}: `}${first.message}`
}

function lossIn(before: MirrorDescription | undefined, topics: readonly string[]): string[] {
  const stopped = new Set(topics)
  const own = before?.topics.filter(({ topic }) => stopped.has(topic)) ?? []
  if (own.length === 0) return []
  const lagRecords = own.reduce((sum, topic) => sum + (topic.lagRecords ?? Number.NaN), 0)
  const lagMs = own.reduce((most, topic) => Math.max(most, topic.lagMs ?? 0), 0)
  const lag = own.some((topic) => topic.lagMs === null)
    ? 'unknown'
    : lagText({ lagRecords: Number.isNaN(lagRecords) ? null : lagRecords, lagMs })
  return [`what was not copied is missing, and groups may repeat records; the lag was ${lag}`]
}

function outputOf(plan: StopPlan, topics: readonly string[], warnings: readonly string[]): Output {
  const { name, isForced } = plan
  const what = plan.topics.length === 0 ? `the mirror ${name}` : plan.topics.join(', ')
  const count = topics.length === 1 ? '1 topic accepts' : `${topics.length} topics accept`
  const sentence = topics.length === 0 ? `stopped ${what}` : `stopped ${what}: ${count} writes now`
  return {
    json: { name, isForced, topics, warnings },
    text: ({ shown }) =>
      [sentence, ...warnings.map((warning) => `warning: ${warning}`)]
        .map((line) => `${shown(line)}\n`)
        .join(''),
  }
}
