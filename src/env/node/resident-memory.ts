let lastBytes = 0

/**
 * Returns the resident memory of this process. On Linux, reading it takes a file descriptor. Without
 * one, or without /proc, the last reading has to do.
 */
export function residentBytes(): number {
  try {
    lastBytes = process.memoryUsage.rss()
  } catch {
    lastBytes ||= process.resourceUsage().maxRSS * 1024
  }
  return lastBytes
}
