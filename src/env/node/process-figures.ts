import type { ProcessFigures } from '../process-figures.ts'

/** Returns a function that reads the figures of this process. */
export function watchProcess(): () => ProcessFigures {
  let seen = performance.eventLoopUtilization()
  return () => {
    const { user, system } = process.cpuUsage()
    const { utilization } = performance.eventLoopUtilization(seen)
    seen = performance.eventLoopUtilization()
    return {
      idleShare: 1 - utilization,
      cpuSeconds: (user + system) / 1e6,
      residentBytes: process.memoryUsage.rss(),
      startSeconds: performance.timeOrigin / 1_000,
    }
  }
}
