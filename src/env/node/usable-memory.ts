import { freemem, totalmem } from 'node:os'

/**
 * Returns how much memory this process could take now: what is free, or the limit of its container
 * if that is lower.
 */
export function usableMemoryBytes(): number {
  // macOS counts only pages as free that hold nothing at all, which are always few.
  const freeBytes = process.platform === 'darwin' ? totalmem() : freemem()
  // `constrainedMemory` returns 0 if there is no limit, or none that can be determined.
  return Math.min(freeBytes, process.constrainedMemory() || Number.POSITIVE_INFINITY)
}

/** Returns the memory of the machine, and the limit of the container if that is lower. */
export function machineMemory(): { totalBytes: number; containerBytes: number | undefined } {
  const [totalBytes, limitBytes] = [totalmem(), totalMemoryBytes()]
  return { totalBytes, containerBytes: limitBytes < totalBytes ? limitBytes : undefined }
}

/** Returns the memory of the machine, or the limit of the container if that is lower. */
export function totalMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
}
