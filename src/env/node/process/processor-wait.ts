import { readIfPresent } from '../net/network-host.ts'

/** Returns how long a process has waited for a processor in all; 0 if the system does not tell. */
export function processorWaitMsOf(pid: number | undefined): number {
  // The second figure of Linux is the time on a run queue, in nanoseconds.
  return Number(readIfPresent(`/proc/${pid}/schedstat`)?.split(' ')[1] ?? 0) / 1e6
}
