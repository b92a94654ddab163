import { freemem, totalmem } from 'node:os'
import { once } from '../../../base/once.ts'
import { SHARE_OF_MACHINE } from '../../../base/share-of-machine.ts'
import { parentCgroupLimitBytes } from './parent-cgroup.ts'

const limitOfParents = once(() =>
  process.platform === 'linux' ? parentCgroupLimitBytes() : Infinity,
)

/**
 * Returns how much memory this process could take now: what is free, or the limit of its container
 * if that is lower.
 */
export function usableMemoryBytes(): number {
  // macOS counts only pages as free that hold nothing at all, which are always few.
  const freeBytes = process.platform === 'darwin' ? totalmem() : freemem()
  return Math.min(freeBytes, totalMemoryBytes())
}

export interface MachineMemory {
  readonly totalBytes: number
  readonly containerBytes: number | undefined
  /** True if `containerBytes` is the limit of a parent cgroup. */
  readonly isLimitOfParent: boolean
}

/** Returns the memory of the machine, and the limit of the container if that is lower. */
export function machineMemory(parentBytes = limitOfParents()): MachineMemory {
  const totalBytes = totalmem()
  // `constrainedMemory` returns 0 if there is no limit, or none that can be determined.
  const ownBytes = process.constrainedMemory() || Infinity
  const containerBytes = ownBytes < totalBytes ? ownBytes : undefined
  // A parent's limit must not raise the bound. That of all pods of Kubernetes is nearly the machine.
  const isLimitOfParent = parentBytes < (containerBytes ?? SHARE_OF_MACHINE * totalBytes)
  return {
    totalBytes,
    containerBytes: isLimitOfParent ? parentBytes : containerBytes,
    isLimitOfParent,
  }
}

/** Returns the memory of the machine, or the limit of the container if that is lower. */
export function totalMemoryBytes(): number {
  const { totalBytes, containerBytes } = machineMemory()
  return containerBytes ?? totalBytes
}
