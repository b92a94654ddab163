import { readdirSync, statSync } from 'node:fs'
import type { ProcessFigures } from '../../process-figures.ts'
import { residentBytes } from '../memory/resident-memory.ts'
import { openFileLimit } from '../net/network-host.ts'

/** The unit in which Linux counts what a process reads and writes. */
const BLOCK_BYTES = 512
const DESCRIPTORS = '/proc/self/fd'

export function watchProcess(): () => ProcessFigures {
  const maxOpenFiles = openFileLimit()
  let seen = performance.eventLoopUtilization()
  return () => {
    const { userCPUTime, systemCPUTime, fsRead, fsWrite } = process.resourceUsage()
    const { utilization } = performance.eventLoopUtilization(seen)
    seen = performance.eventLoopUtilization()
    return {
      idleShare: 1 - utilization,
      cpuSeconds: (userCPUTime + systemCPUTime) / 1e6,
      residentBytes: residentBytes(),
      startSeconds: performance.timeOrigin / 1_000,
      diskReadBytes: fsRead * BLOCK_BYTES,
      diskWrittenBytes: fsWrite * BLOCK_BYTES,
      openFiles: countOpenFiles(),
      maxOpenFiles,
    }
  }
}

function countOpenFiles(): number | undefined {
  try {
    // From Linux 6.2 on, the size of this directory is the number of open descriptors.
    return statSync(DESCRIPTORS).size || readdirSync(DESCRIPTORS).length
  } catch {
    return undefined
  }
}
