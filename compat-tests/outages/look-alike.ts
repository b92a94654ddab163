/** What the checks of servers that only look faulty have in common. */
import { deepEqual } from 'node:assert/strict'
import { isHarm, type Notice } from '../../src/services/notices/notice.ts'
import { until } from '../servers/until.ts'
import { call, ports, worker } from './clients.ts'

export type Checks = Readonly<Record<string, () => Promise<void>>>

export async function noticesOf(name: string): Promise<Notice[]> {
  return (await call(ports.connect, '/connectors?expand=progress'))[name].progress.notices
}

async function restartsOf(name: string): Promise<number> {
  return (await call(ports.connect, '/connectors?expand=progress'))[name].progress.restarts
}

/** Waits for a condition. An error has the connector's notices. */
export async function untilOf(name: string, what: string, probe: () => Promise<unknown>) {
  await until(what, probe, 75_000, 500).catch(async (error: unknown) => {
    const texts = (await noticesOf(name)).map(({ text }) => text)
    throw new Error(`${error}; ${await restartsOf(name)} restarts; it says: ${texts}`)
  })
}

/** Requires that the connector has never started again and tells of no harm, and removes it. */
export async function endUndisturbed(name: string): Promise<void> {
  const harms = (await noticesOf(name)).filter((each) => isHarm(each) && each.kind !== 'held-up')
  deepEqual([await restartsOf(name), harms.map(({ text }) => text)], [0, []])
  await worker.remove(name)
}
