import { inChunks } from '../../base/in-chunks.ts'
import { sideBySide } from '../../base/side-by-side.ts'
import type { Clock, Logger, Timer } from '../../env/env.ts'
import { pause, within } from '../../env/pause.ts'
import type { TieringTask } from './tiering-task.ts'

/** Partitions that are worked on at the same time. */
const AT_ONCE = 64
/** The rounds of uploads at a stop. The store retries by itself, so more would only add delay. */
const ATTEMPTS = 3
const RETRY_MS = 100
/** How long a replaced leader leaves the upload to the next one, so that it is not done twice. */
const SUCCESSOR_MS = 3_000
const PROGRESS_MS = 2_000
const NAMES_PER_LINE = 100

export interface CompletionOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** Returns the tasks of the partitions that no other broker is sure to upload. */
  readonly tasks: () => readonly TieringTask[]
  readonly limitMs: number
}

/** Uploads what the bucket lacks when the broker stops, and names what is left. */
export async function completeBucket(options: CompletionOptions): Promise<void> {
  const { clock, logger, tasks, limitMs } = options
  const behind = () => tasks().filter(({ lacking }) => lacking !== undefined)
  const figures = (some = behind()) => ({
    partitions: some.length,
    bytes: some.reduce((sum, { lag }) => sum + (lag?.allBytes ?? 0), 0),
  })
  const first = figures()
  const startMs = clock.monotonicMs()
  let timer: Timer | undefined
  const tell = () => {
    const leftSeconds = Math.round((startMs + limitMs - clock.monotonicMs()) / 1_000)
    logger.info({ ...figures(), leftSeconds }, 'uploading what the bucket lacks')
    timer = clock.after(PROGRESS_MS, tell)
  }
  if (first.partitions > 0) tell()
  let isLate = false
  const due = () => (isLate ? [] : tasks().filter(({ isComplete }) => !isComplete))
  const onEach = (some: readonly TieringTask[], step: (task: TieringTask) => Promise<void>) =>
    sideBySide(some, AT_ONCE, async (task) => (isLate ? undefined : step(task)))
  const upload = async (chosen: () => readonly TieringTask[]) => {
    for (let attempt = 0; attempt < ATTEMPTS && chosen().length > 0; attempt++) {
      if (attempt > 0) await pause(clock, RETRY_MS)
      await onEach(chosen(), (task) => (task.isReplaced ? task.append() : task.complete()))
    }
  }
  const replaced = () => due().filter(({ isReplaced }) => isReplaced)
  const work = async () => {
    await upload(() => due().filter(({ isReplaced }) => !isReplaced))
    const untilMs = startMs + Math.min(SUCCESSOR_MS, limitMs / 4)
    while (replaced().length > 0 && clock.monotonicMs() < untilMs) {
      await pause(clock, RETRY_MS)
      await onEach(replaced(), (task) => task.refresh())
    }
    await upload(replaced)
  }
  await within(clock, limitMs, work(), () => {
    isLate = true
  })
  timer?.cancel()
  const left = behind()
  if (left.length === 0 && first.partitions > 0) {
    const tookMs = Math.round(clock.monotonicMs() - startMs)
    logger.info({ ...first, tookMs }, 'the bucket has all records of the tiered partitions')
  }
  for (const [reason, some] of Map.groupBy(left, (task) => reasonOf(task, isLate))) {
    for (const named of inChunks(some, NAMES_PER_LINE)) {
      logger.warn(
        { reason, ...figures(named), offsets: named.map(describe) },
        'stopping with records that were not uploaded: keep this disk',
      )
    }
  }
}

function reasonOf({ failure, lacking, remote }: TieringTask, isLate: boolean): string {
  const { stableOffset, highWatermark } = remote.partition.log
  if (lacking !== undefined && lacking.from >= stableOffset) {
    return stableOffset < highWatermark
      ? 'a transaction is open'
      : 'they are not known to be committed'
  }
  if (failure !== undefined) return failure.message
  return isLate ? 'ottla.remote.stop.timeout.ms has run out' : 'the leader has not taken over yet'
}

function describe({ lacking, remote: { partition } }: TieringTask): string {
  return `${partition.topic}-${partition.index}: ${lacking?.from} to ${lacking?.last}`
}
