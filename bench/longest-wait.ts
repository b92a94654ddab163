import { readFileSync } from 'node:fs'
import { pause } from './measuring.ts'

/** Another client, which asks something cheap of the main thread of a process. */
export interface Bystander {
  readonly pid: number
  ask(): Promise<unknown>
}

export interface Wait {
  readonly waitMs: number
  /** The most processor time that the thread used during one wait. A busy machine adds little. */
  readonly workMs: number
}

/** Lets the bystander ask again and again, until `isOver`. */
export async function longestWait({ pid, ask }: Bystander, isOver: () => boolean): Promise<Wait> {
  const threadMs = () =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8'), 10) / 1e6
  let [waitMs, workMs] = [0, 0]
  while (!isOver()) {
    const usedMs = threadMs()
    await pause(2)
    const askedAt = performance.now()
    await ask()
    waitMs = Math.max(waitMs, performance.now() - askedAt)
    workMs = Math.max(workMs, threadMs() - usedMs)
  }
  return { waitMs: Math.round(waitMs), workMs: Math.round(workMs) }
}
