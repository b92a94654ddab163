import { ErrorCode } from '#protocol'
import { BACKLOG_LIMIT } from '../../../base/known-phrases.ts'
import { loggable } from '../../../base/loggable.ts'
import type { Clock, Logger, Timer } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import { eachInChunks } from '../../../env/time-budget.ts'
import { type AppendResult, refuseAppend } from '../../log/writing/append-result.ts'
import {
  type FindPosition,
  type GroupBacklog,
  limitsBacklog,
  PartitionBacklog,
} from '../backlog/partition-backlog.ts'
import type { Partition } from '../partition.ts'
import { type CheckedBatch, NO_CONNECTION, type Sender } from './checked-batch.ts'
import { SenderWaits } from './sender-waits.ts'

export interface BackPressureOptions {
  /** The clock that connections use, which keeps running when a test stops the broker's clock. */
  readonly clock: Clock
  readonly logger: Logger
  readonly findPosition: FindPosition
}

export interface BacklogReport {
  readonly partition: Partition
  readonly maxBytes: number
  readonly groups: readonly (GroupBacklog & { readonly isHolding: boolean })[]
  /** How long producers have been held, or undefined if they are not held. */
  readonly heldMs: number | undefined
  /** The number of batches that were refused or throttled. */
  readonly heldBatches: number
}

/** Backlogs are measured every `QUICK_MS` when producers are first held, later every `USUAL_MS`. */
const QUICK_MS = 100
const QUICK_FOR_MS = 2_000
const USUAL_MS = 1_000
/** The longest wait for a measurement. After it, the backlog is unknown until the result comes. */
const MEASURE_MS = 3_000
/** A request that measurements have delayed for this long waits for no further one. */
const MAX_MEASURING_MS = 2_000
/** The share of its timeout that a throttled request waits, counted from its arrival. */
const WAIT_PER_TIMEOUT = 1 / 6
const MAX_WAIT_MS = 5_000
/**
 * Limits on the throttle time of a response, which is half of the time for which producers have
 * been held, minus the time for which the request has waited.
 */
const MIN_PAUSE_MS = 250
const MAX_PAUSE_MS = 3_000
/**
 * A consumer that starts at the end of the log commits only after it has got a record. So a group
 * with members and no offset lets one batch through in this time.
 */
const FIRST_RECORD_MS = 5_000
/** A partition logs at most once in this time that its producers are held. */
const SILENCE_MS = 10_000

interface Watch {
  backlog: PartitionBacklog
  measuring: Promise<void> | undefined
  measuredMs: number
  hold: Hold | undefined
  heldBatches: number
  loggedMs: number
}

interface Hold {
  readonly sinceMs: number
  /** Callbacks that wake the throttled batches when the hold ends. */
  readonly paused: Set<() => void>
  passedMs: number
  isLogged: boolean
}

/**
 * Holds the producers of partitions in which a named group has too much left to read. Backlogs are
 * measured only while there are producers, a hold, or somebody who asks.
 */
export class BackPressure {
  readonly #options: BackPressureOptions
  readonly #watches = new WeakMap<Partition, Watch>()
  readonly #held = new Set<Watch>()
  /** The latest throttle time of each sender. It holds the requests that arrive within it. */
  readonly #pauses = new WeakMap<Sender, { readonly fromMs: number; readonly untilMs: number }>()
  readonly #measurements: SenderWaits
  #timer: Timer | undefined
  #ticks = 0
  #isStopped = false

  constructor(options: BackPressureOptions) {
    this.#options = options
    this.#measurements = new SenderWaits(options.clock)
  }

  /**
   * Returns the refusal of a batch, or makes it wait, if the backlog before it exceeds the limit.
   */
  refusalOf(checked: CheckedBatch): AppendResult | undefined {
    const { partition, request } = checked
    if (checked.isLetThrough || this.#isStopped || !limitsBacklog(partition.config))
      return undefined
    const watch = this.#watchOf(partition)
    const { backlog, hold } = watch
    const isHeld = hold !== undefined && backlog.holders.length > 0
    // A writer in this process does not retry, so it is not refused for an old measurement.
    const mustMeasure = isHeld ? checked.sender.connectionId === NO_CONNECTION : backlog.mayBeOver
    if (mustMeasure && !checked.hasAwaitedBacklog) {
      checked.hasAwaitedBacklog = true
      const measuring = this.#measure(watch)
      if (this.#measurements.delayOf(checked) < MAX_MEASURING_MS) {
        return checked.waitFor(this.#measurements.count(checked, measuring))
      }
    }
    void this.#refresh(watch, isHeld ? QUICK_MS : USUAL_MS)
    if (!isHeld) checked.isLetThrough = true
    // A request with acks=0 is always throttled, because a refusal would lose its records.
    else if (backlog.config['ottla.backlog.policy'] === 'throttle' || !request.isAnswered) {
      return this.#throttle(checked, watch, hold)
    } else if (this.#isDueFirstRecord(backlog, hold)) checked.isLetThrough = true
    else {
      watch.heldBatches++
      // KAFKA_STORAGE_ERROR is the error of a full disk, which all producers retry.
      return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, reasonOf(backlog))
    }
    return undefined
  }

  /** Reports the backlogs of the given partitions that this broker leads and that have a limit. */
  async report(partitions: Iterable<Partition>, waitMs = MEASURE_MS): Promise<BacklogReport[]> {
    const watches: Watch[] = []
    for (const partition of partitions) {
      if (partition.isLeader && limitsBacklog(partition.config))
        watches.push(this.#watchOf(partition))
    }
    const { clock } = this.#options
    const endMs = clock.monotonicMs() + MEASURE_MS
    const measuring = eachInChunks(clock, watches, async (watch) => {
      if (clock.monotonicMs() < endMs) await this.#measure(watch)
    })
    // Partitions that are not measured in time are reported as they were last measured.
    await within(clock, waitMs, measuring, () => undefined)
    const nowMs = clock.monotonicMs()
    return watches.map(({ backlog, hold, heldBatches }) => {
      const { partition, maxBytes, groups = [], holders } = backlog
      const told = groups.map((group) => ({ isHolding: holders.includes(group), ...group }))
      return {
        partition,
        maxBytes,
        groups: told,
        heldMs: hold && nowMs - hold.sinceMs,
        heldBatches,
      }
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const { hold } of this.#held) for (const wake of hold?.paused ?? []) wake()
  }

  /**
   * Delays a batch, and then lets it through with a throttle time, before its producer would give
   * up. The delay comes first, because it can end as soon as the group has caught up, and many
   * clients ignore the throttle time.
   */
  #throttle(checked: CheckedBatch, watch: Watch, hold: Hold): AppendResult | undefined {
    const { request, sender, arrivedMs } = checked
    const { clock } = this.#options
    const nowMs = clock.monotonicMs()
    const waitMs = Math.min(MAX_WAIT_MS, Math.max(0, request.timeoutMs) * WAIT_PER_TIMEOUT)
    const { fromMs = 0, untilMs = 0 } = this.#pauses.get(sender) ?? {}
    // A request waits once, however many of its partitions are held.
    request.heldUntilMs ??= Math.max(arrivedMs + waitMs, arrivedMs >= fromMs ? untilMs : 0)
    if (!checked.wasHeld) watch.heldBatches++
    checked.wasHeld = true
    if (nowMs < request.heldUntilMs) {
      return checked.waitFor(pauseWithin(hold, clock, request.heldUntilMs - nowMs))
    }
    // The producer has disconnected, and may have sent the batch again.
    if (sender.closed && request.isAnswered) return refuseAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    const pauseMs = Math.min(MAX_PAUSE_MS, (nowMs - hold.sinceMs) / 2) - waitMs
    request.throttleMs = Math.round(Math.max(request.throttleMs, MIN_PAUSE_MS, pauseMs))
    this.#pauses.set(sender, { fromMs: nowMs, untilMs: nowMs + request.throttleMs })
    checked.isLetThrough = true
    return undefined
  }

  #isDueFirstRecord({ holders }: PartitionBacklog, hold: Hold): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - hold.passedMs < FIRST_RECORD_MS) return false
    if (!holders.every(({ position }) => position?.offset === -1 && position.hasMembers))
      return false
    hold.passedMs = nowMs
    return true
  }

  #watchOf(partition: Partition): Watch {
    const known = this.#watches.get(partition)
    if (known?.backlog.isCurrent) return known
    const never = Number.NEGATIVE_INFINITY
    const backlog = new PartitionBacklog(partition, this.#options.clock)
    const anew = { backlog, measuring: undefined, measuredMs: never }
    const watch = Object.assign(known ?? { hold: undefined, heldBatches: 0, loggedMs: never }, anew)
    this.#watches.set(partition, watch)
    return watch
  }

  #refresh(watch: Watch, maxAgeMs: number): Promise<void> | undefined {
    const ageMs = this.#options.clock.monotonicMs() - watch.measuredMs
    return ageMs >= maxAgeMs ? this.#measure(watch) : undefined
  }

  /** Measures the backlog, and never rejects. While a measurement hangs, no other is started. */
  #measure(watch: Watch): Promise<void> {
    if (watch.measuring !== undefined) return watch.measuring
    const { clock, logger, findPosition } = this.#options
    const { backlog } = watch
    const measured = backlog
      .measure(findPosition)
      .catch((err: unknown) => {
        backlog.forget()
        logger.error({ err, topic: backlog.partition.topic }, 'a backlog could not be measured')
      })
      .then(() => {
        if (watch.backlog !== backlog) return
        watch.measuring = undefined
        watch.measuredMs = clock.monotonicMs()
        this.#decide(watch)
      })
    watch.measuring = within(clock, MEASURE_MS, measured, () => {
      backlog.forget()
      this.#decide(watch)
    })
    return watch.measuring
  }

  /** Starts or stops holding the partition's producers, according to the last measurement. */
  #decide(watch: Watch): void {
    if (this.#isStopped) return
    const { clock, logger } = this.#options
    const { partition, holders, maxBytes, config, isCurrent } = watch.backlog
    const place = { topic: partition.topic, partition: partition.index }
    const nowMs = clock.monotonicMs()
    if (holders.length === 0 || !isCurrent) {
      const { hold } = watch
      watch.hold = undefined
      this.#held.delete(watch)
      for (const wake of hold?.paused ?? []) wake()
      if (!hold?.isLogged) return
      logger.info(
        { ...place, heldMs: Math.round(nowMs - hold.sinceMs) },
        'producers are no longer held',
      )
      return
    }
    watch.hold ??= { sinceMs: nowMs, paused: new Set(), passedMs: nowMs, isLogged: false }
    this.#held.add(watch)
    this.#timer ??= clock.after(QUICK_MS, () => this.#tick())
    if (watch.hold.isLogged || nowMs - watch.loggedMs < SILENCE_MS) return
    watch.hold.isLogged = true
    watch.loggedMs = nowMs
    const groups = holders.map(({ groupId, bytes, position }) => {
      return { groupId: loggable(groupId), backlogBytes: bytes, offset: position?.offset }
    })
    const policy = config['ottla.backlog.policy']
    logger.warn(
      { ...place, groups, maxBytes, policy },
      'producers are held until consumers catch up',
    )
  }

  /** Measures the held partitions together, so that they share their requests to coordinators. */
  #tick(): void {
    const { clock } = this.#options
    const isUsual = ++this.#ticks % (USUAL_MS / QUICK_MS) === 0
    const nowMs = clock.monotonicMs()
    for (const watch of this.#held) {
      const { partition } = watch.backlog
      if (!partition.isLeader || !limitsBacklog(partition.config)) this.#decide(watch)
      else if (isUsual || nowMs - (watch.hold?.sinceMs ?? 0) < QUICK_FOR_MS) {
        void this.#measure(this.#watchOf(partition))
      }
    }
    this.#timer = this.#held.size === 0 ? undefined : clock.after(QUICK_MS, () => this.#tick())
  }
}

/** Resolves after `ms`, or when the hold ends. */
function pauseWithin({ paused }: Hold, clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      timer.cancel()
      paused.delete(wake)
      resolve()
    }
    const timer = clock.after(ms, wake)
    paused.add(wake)
  })
}

/** Returns the refusal's message. Ottla's clients tell it from a full disk by the config key. */
function reasonOf({ holders, maxBytes }: PartitionBacklog): string {
  const { groupId = '', bytes, position } = holders[0] ?? {}
  const state = position?.offset === -1 ? 'has no offset yet, and so ' : ''
  const backlog = `${bytes} bytes left to read, more than ${BACKLOG_LIMIT} (${maxBytes})`
  return `the group ${loggable(groupId)} ${state}has ${backlog}`
}
