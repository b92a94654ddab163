import type { ControlRequestBody, ControlResponse } from '#protocol'
import { DiskError, type Env } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import type { OnBytes } from '../../wire/requests-in-flight.ts'
import { isRetriable } from '../log/disk-errors.ts'
import type { CatchUpProgress } from './catch-up-progress.ts'
import type { SnapshotId } from './log-shape.ts'
import type { MetadataListener } from './metadata-log.ts'
import type { MetadataStorage } from './metadata-storage.ts'
import type { PendingBatches } from './pending-batches.ts'
import type { Raft } from './raft.ts'
import type { RaftActionQueue } from './raft-action-queue.ts'
import type { Destination } from './raft-actions.ts'
import type { SnapshotContent } from './snapshot-files.ts'
import type { SnapshotSchedule } from './snapshot-schedule.ts'
import { fetchSnapshot } from './snapshot-transfer.ts'
import type { NodeEndpoint } from './voter-set.ts'

export interface SnapshotLoaderOptions {
  readonly env: Env
  readonly raft: Raft
  readonly actions: RaftActionQueue
  readonly storage: MetadataStorage
  readonly schedule: SnapshotSchedule
  readonly pending: PendingBatches
  readonly listener: MetadataListener
  /** Delay before `Raft` learns that there was no disk space for a snapshot. */
  readonly diskRetryMs: number
  readonly partBytes: number
  readonly progress: CatchUpProgress
  readonly send: (
    to: NodeEndpoint,
    request: ControlRequestBody,
    onBytes: OnBytes,
  ) => Promise<ControlResponse>
  readonly isStopped: () => boolean
  /** Called if the metadata log cannot be used any more. */
  readonly failed: (error: unknown) => void
}

/** Replaces the log of a replica that is too far behind with a snapshot of the leader (KIP-630). */
export class SnapshotLoader {
  readonly #options: SnapshotLoaderOptions

  constructor(options: SnapshotLoaderOptions) {
    this.#options = options
  }

  /** Fetches and installs a snapshot. Never rejects: `Raft` learns of a failure, and retries. */
  async load(id: SnapshotId, from: Destination): Promise<void> {
    const { env, raft, actions, partBytes, progress, send, isStopped } = this.#options
    const { logger, clock } = env
    const onBytes = (sizeBytes: number) => {
      progress.received(sizeBytes)
      actions.add(raft.receiving(id, clock.monotonicMs()))
      actions.work()
    }
    try {
      const bytes = await fetchSnapshot({
        id,
        replica: raft.self,
        epoch: raft.epoch,
        partBytes,
        send: (request) => send(from.endpoint, request, onBytes),
        progressed: (position, sizeBytes) => {
          progress.loaded(position, sizeBytes)
          onBytes(0)
        },
      })
      if (isStopped() || actions.isBusy || !raft.snapshotArrived(id)) {
        raft.snapshotFailed(id, clock.monotonicMs())
      } else {
        await this.#install(id, bytes)
      }
    } catch (error) {
      logger.warn({ ...id, err: error }, 'a snapshot could not be fetched')
      // After a lack of disk space, the next attempt waits, since there may be room soon.
      if (isRetriable(error)) await pause(clock, this.#options.diskRetryMs)
      raft.snapshotFailed(id, clock.monotonicMs())
    }
    clock.endOfTick(() => actions.work())
  }

  /**
   * Replaces the log with a snapshot of the leader. No other action is carried out in the meantime.
   * Rejects if the snapshot could not be stored.
   */
  async #install(id: SnapshotId, bytes: Buffer): Promise<void> {
    const { raft, actions, storage, failed } = this.#options
    actions.suspend()
    let isKept = false
    try {
      const content = await storage.snapshots.adopt(id, bytes)
      isKept = true
      await this.#replaceLog(id, content)
      actions.resume()
    } catch (error) {
      const isDiskBroken = error instanceof DiskError && !isRetriable(error)
      if (isKept || isDiskBroken) {
        failed(error)
        return
      }
      raft.snapshotRefused()
      actions.resume()
      actions.work()
      throw error
    }
  }

  async #replaceLog(id: SnapshotId, { records, voters, epochs }: SnapshotContent): Promise<void> {
    const { env, raft, actions, storage, schedule, pending, listener } = this.#options
    await schedule.idle()
    await storage.replaceLog(id)
    pending.truncate(0)
    schedule.newBytes = 0
    listener.load(records, id.endOffset)
    env.logger.info({ ...id }, 'snapshot loaded from the leader')
    actions.add(raft.snapshotLoaded(id, voters, env.clock.monotonicMs(), epochs))
  }
}
