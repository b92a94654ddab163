import type { WalFile } from './file.ts'

// Frames wait while the device stores a segment. Under a light load, checkpoints therefore come
// early and in small steps. Under a heavy one they come late, so that a burst is written only once
// while it lasts.

const MIB = 1024 * 1024
/** A file is full when one log has this much in it. */
const MOST_BYTES_OF_LOG = 16 * MIB
/** The load is light while frames are on their way for less than this share of the time. */
const LIGHT_SHARE = 0.7
/** An early checkpoint is worth its syncs from this many bytes for each log. */
const EARLY_BYTES_PER_LOG = MIB
/** A checkpoint is spread over this share of the time in which its file was filled, or less. */
const SPREAD_SHARE = 0.5
const MAX_SPREAD_MS = 10_000
/** A pause this long is used for a checkpoint, so that the next burst finds an empty file. */
export const IDLE_MS = 100
/** An idle checkpoint is worth its syncs only from this many bytes in the file, and per log. */
const IDLE_BYTES = 8 * MIB
const IDLE_BYTES_PER_LOG = 32 * 1024

export function hasFullLog(file: WalFile): boolean {
  return file.mostBytesOfLog >= MOST_BYTES_OF_LOG
}

export function isDueEarly(file: WalFile, nowMs: number): boolean {
  const isWorth = file.position >= Math.max(1, file.logs.size) * EARLY_BYTES_PER_LOG
  return isWorth && isLoadLight(file, nowMs)
}

export function isWorthIdleCheckpoint({ position, logs }: WalFile): boolean {
  return position >= Math.max(IDLE_BYTES, logs.size * IDLE_BYTES_PER_LOG)
}

/** Returns the time over which the checkpoint of a file is spread; 0 under a heavy load. */
export function spreadMsOf(file: WalFile, nowMs: number): number {
  if (!isLoadLight(file, nowMs)) return 0
  return Math.min(SPREAD_SHARE * (nowMs - file.openedAtMs), MAX_SPREAD_MS)
}

function isLoadLight({ busyMs, openedAtMs }: WalFile, nowMs: number): boolean {
  return busyMs < LIGHT_SHARE * (nowMs - openedAtMs)
}
