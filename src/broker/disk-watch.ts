import type { ControlRequest, ControlResponseBody } from '#protocol'
import { coalescedMs } from '../env/coalescing.ts'
import type { Clock, Logger, Timer } from '../env/env.ts'
import type { LogDirectory } from './log/directories/log-directory.ts'
import type { LogManager } from './log/log-manager.ts'
import type { RaftDriver } from './quorum/raft-driver.ts'
import type { ReplicaManager } from './replica/replica-manager.ts'

const CHECK_MS = 1_000
/**
 * The shortest time after which a disk counts as hung. Busy disks pause for a few seconds, and
 * handing partitions over would not end that sooner.
 */
const MIN_HUNG_MS = 4_000

export interface DiskWatchOptions {
  /** The machine's clock: time that a test lets pass says nothing about the disk. */
  readonly clock: Clock
  readonly logger: Logger
  readonly logs: LogManager
  readonly replicas: ReplicaManager
  readonly metadataLog: RaftDriver
  /** Returns the session timeout, for which a disk may be stuck before it counts as hung. */
  readonly sessionMs: () => number
}

interface Observation {
  /** True if the disk has completed a sync since the last check. */
  hasSynced: boolean
  /**
   * The logs that wait for the disk, each with its first offset that is not stored. A pending check
   * of the free space is listed too.
   */
  readonly waiting: Map<object, number>
  /** How long the disk has been stuck, counted in checks to exclude pauses of the process. */
  stuckMs: number
}

/**
 * Sets `isHung` of the log directories. A directory hangs while a record or the periodic check of
 * the free space waits for it, and no sync of any of its files completes. A long sync that nobody waits
 * for does not count. It also notices afterwards that the event loop was blocked, as it is when a
 * synchronous call meets a disk that hangs.
 */
export class DiskWatch {
  /** How often a check came so late that a disk would have counted as hung. */
  blockedCount = 0
  readonly #options: DiskWatchOptions
  /** The durable offset of each log, and the count of each directory's syncs, at the last look. */
  readonly #progress = new WeakMap<object, number>()
  #last = new Map<LogDirectory, Observation>()
  #timer: Timer | undefined

  constructor(options: DiskWatchOptions) {
    this.#options = options
  }

  /** Starts the periodic check. The metadata log must have started. */
  start(): void {
    const { clock, logger } = this.#options
    const delayMs = coalescedMs(clock, CHECK_MS)
    const dueMs = clock.monotonicMs() + delayMs
    this.#timer = clock.after(delayMs, () => {
      const blockedMs = Math.round(clock.monotonicMs() - dueMs)
      if (blockedMs >= MIN_HUNG_MS) {
        this.blockedCount++
        logger.warn({ blockedMs }, 'the node was blocked: a disk hung, or the process did not run')
      }
      this.start()
      this.#check()
    })
  }

  stop(): void {
    this.#timer?.cancel()
  }

  /** Answers a request for the states of the disks. Returns undefined for any other request. */
  receive({ request }: ControlRequest): ControlResponseBody | undefined {
    if (request !== 'diskStates') return undefined
    const disks = this.#options.logs.directories.map((directory) => ({
      path: directory.path,
      isOffline: directory.offline !== undefined,
      isHung: directory.isHung,
      isFull: directory.refusesProducers,
    }))
    return { diskStates: { disks } }
  }

  #check(): void {
    const { logs, metadataLog, sessionMs } = this.#options
    const observations = this.#observe()
    for (const [directory, now] of observations) {
      const last = this.#last.get(directory)
      const { failures, pendingCheck } = directory.space
      const isFilling = failures.lackSpace && pendingCheck === undefined
      // A disk that is full or has failed does not count as hung, since it is known already.
      const shouldWork =
        directory.offline === undefined && !directory.refusesProducers && !isFilling
      if (shouldWork && last && isStuck(last, now)) now.stuckMs = last.stuckMs + CHECK_MS
      this.#set(directory, now.stuckMs >= Math.max(MIN_HUNG_MS, sessionMs()))
    }
    this.#last = observations
    // The quorum's leader resigns: it could not even record the handover of its own partitions.
    const [first] = logs.directories
    if (first?.isHung || first?.lacksDescriptors) metadataLog.resign()
  }

  #observe(): Map<LogDirectory, Observation> {
    const { logs, replicas, metadataLog } = this.#options
    const observations = new Map<LogDirectory, Observation>()
    for (const directory of logs.directories) {
      const hasSynced = this.#hasSynced(directory, logs.disk.completedSyncs?.(directory.path) ?? 0)
      const observation: Observation = { hasSynced, waiting: new Map(), stuckMs: 0 }
      const { pendingCheck } = directory.space
      if (pendingCheck !== undefined) observation.waiting.set(pendingCheck, 0)
      for (const log of directory.activeLogs) {
        if (this.#hasSynced(log, log.durableOffset)) observation.hasSynced = true
        const partition = replicas.find(log.topic, false, log.partition)
        const lags = partition?.log === log && log.durableOffset < log.logEndOffset
        if (lags && !partition.isDurable) observation.waiting.set(log, partition.durableOffset)
        else directory.activeLogs.delete(log)
      }
      if (directory === logs.directories[0]) {
        const { durableOffset, endOffset } = metadataLog.raft.log
        if (this.#hasSynced(metadataLog, durableOffset)) observation.hasSynced = true
        if (durableOffset < endOffset) observation.waiting.set(metadataLog, durableOffset)
      }
      observations.set(directory, observation)
    }
    return observations
  }

  #hasSynced(watched: object, progress: number): boolean {
    const before = this.#progress.get(watched) ?? 0
    this.#progress.set(watched, progress)
    return progress !== before
  }

  #set(directory: LogDirectory, isStuck: boolean): void {
    const { logger } = this.#options
    const fields = { directory: directory.path }
    const lacksDescriptors = isStuck && directory.space.failures.lackDescriptors
    if (lacksDescriptors && !directory.lacksDescriptors) {
      logger.error(
        fields,
        'too many open files (raise ulimit -n): partitions with other replicas are handed over',
      )
    }
    directory.lacksDescriptors = lacksDescriptors
    const isHung = isStuck && !lacksDescriptors
    if (directory.isHung === isHung) return
    directory.isHung = isHung
    if (isHung)
      logger.warn(fields, 'the disk hangs: partitions with other replicas are handed over')
    else logger.info(fields, 'the disk no longer hangs')
  }
}

function isStuck(last: Observation, now: Observation): boolean {
  if (now.hasSynced) return false
  return [...now.waiting].some(([log, offset]) => last.waiting.get(log) === offset)
}
