// A node is several processes: the broker, its services, and their workers.
import { readFileSync } from 'node:fs'

/** Empty for a process that has ended, and on other systems than Linux. */
function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8')
  } catch {
    return ''
  }
}

export function descendantsOf(pid: number): number[] {
  const children = procFile(pid, `task/${pid}/children`).match(/\d+/g) ?? []
  return children.map(Number).flatMap((child) => [child, ...descendantsOf(child)])
}

/** Returns the processes of connectors and queries. */
export function jobProcessesOf(pid: number): number[] {
  return descendantsOf(pid).filter((each) => /(connect|sql)-worker/.test(procFile(each, 'cmdline')))
}

/** Suspends or resumes a node as a whole, as when its machine stops. */
export function signalAll(pid: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
  for (const each of [pid, ...descendantsOf(pid)]) {
    try {
      process.kill(each, signal)
    } catch {
      // It has just ended.
    }
  }
}
