import { readFileSync } from 'node:fs'

/** The pages of Node's own program, where the system does not tell them. */
const PROGRAM_BYTES = 48 * 1024 * 1024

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

/** Returns the resident memory that no file backs, which a container cannot reclaim. */
export function anonymousBytes(): number {
  try {
    const [, kib] = /RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'latin1')) ?? []
    if (kib !== undefined) return Number(kib) * 1024
  } catch {
    // There is no /proc, or no file descriptor.
  }
  return residentBytes() - PROGRAM_BYTES
}
