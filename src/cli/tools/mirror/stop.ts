import type { MirrorDescription, StopProgress } from '#protocol'
import { escapeControls } from '../../../base/escape-controls.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { pause } from '../../../env/pause.ts'
import type { ToolContext } from '../context.ts'
import type { Output } from '../ottla/output.ts'
import { ToolFailure } from '../tool-failure.ts'
import { ask } from './ask.ts'
import { counted, lagText } from './views.ts'

export interface StopPlan {
  readonly name: string
  readonly topics: readonly string[]
  readonly isForced: boolean
  readonly timeoutMs: number
}

/** For so long, nothing may have been written to the source. */
const QUIET_MS = 2_000
const POLL_MS = 250
/** Between the lines in a log. */
const LINE_MS = 5_000
const CLEAR_LINE = '\r\x1b[K'

/** Resolves when the topics accept writes. */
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
  { name, topics, isForced }: StopPlan,
  waiting: Waiting,
  describe: () => Promise<MirrorDescription | undefined>,
): Promise<StopProgress> {
  const { clock } = client.world
  let last: StopProgress | undefined
  let changedMs = clock.monotonicMs()
  let isWritten = false
  for (;;) {
    const isQuiet = clock.monotonicMs() - changedMs >= QUIET_MS
    const expectedSourceEnd = isQuiet ? (last?.sourceEnd ?? null) : null
    const progress = await ask(client, 'stop', name, { topics, isForced, expectedSourceEnd })
    if (progress.hasStopped) return progress
    if (progress.sourceEnd !== last?.sourceEnd) {
      isWritten = last !== undefined
      changedMs = clock.monotonicMs()
    } else if (isQuiet) isWritten = false
    const isStuck = progress.lagRecords !== 0 && progress.lagRecords === last?.lagRecords
    last = progress
    const problem = isStuck ? problemText(await describe()) : ''
    await waiting.goOn(progressText(progress, isWritten) + problem, 'not stopped:')
  }
}

function progressText(progress: StopProgress, isWritten: boolean): string {
  const {
    lagRecords,
    undecided,
    readingGroups: [group],
  } = progress
  const lag = `lag ${counted(lagRecords ?? 0, 'record')}`
  if (isWritten) return `${lag}; producers still write at the source`
  if (undecided.length > 0) return `${lag}; a transaction is open at the source in ${undecided[0]}`
  if (group !== undefined) return `${lag}; stop the consumers at the source of the group ${group}`
  return lagRecords === 0 ? `${lag}; making sure that nobody writes at the source` : lag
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
  const lag = Number.isNaN(lagRecords) ? 'unknown' : lagText({ lagRecords, lagMs })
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

/** Shows on standard error what is awaited: one line on a terminal, else a line at times. */
class Waiting {
  readonly #context: ToolContext
  readonly #untilMs: number
  #printed = { kind: '', atMs: Number.NEGATIVE_INFINITY }
  #isShown = false

  constructor(context: ToolContext, timeoutMs: number) {
    this.#context = context
    this.#untilMs = context.world.clock.monotonicMs() + timeoutMs
  }

  /** Pauses. Throws if the time is over, with `outcome` before the text. */
  async goOn(text: string, outcome: string): Promise<void> {
    const { terminal, world, complain } = this.#context
    const nowMs = world.clock.monotonicMs()
    if (nowMs > this.#untilMs) throw new ToolFailure(`the time is over; ${outcome} ${text}`)
    const kind = text.replace(/\d+/g, '')
    if (terminal.isWatched) {
      this.#isShown = true
      terminal.complain(CLEAR_LINE + escapeControls(text).slice(0, (terminal.width || 80) - 1))
    } else if (kind !== this.#printed.kind || nowMs - this.#printed.atMs >= LINE_MS) {
      this.#printed = { kind, atMs: nowMs }
      complain(text)
    }
    await pause(world.clock, POLL_MS)
  }

  clear(): void {
    if (this.#isShown) this.#context.terminal.complain(CLEAR_LINE)
  }
}
