import assert from 'node:assert/strict'

/** Moves the clock of a process with `--admin-port`, whose output is `log`. */
export async function advanceClock(log: string, duration: number, login?: string): Promise<void> {
  const url = [...log.matchAll(/admin"?: ?"?(http:\/\/127\.0\.0\.1:\d+)/g)].at(-1)?.[1]
  assert(url !== undefined, 'the process names no admin port')
  const headers = new Headers({ 'content-type': 'application/json', connection: 'close' })
  if (login !== undefined) headers.set('authorization', `Basic ${btoa(login)}`)
  const body = JSON.stringify({ duration })
  const response = await fetch(`${url}/v1/test/clock/advance`, { method: 'POST', headers, body })
  assert(response.ok, await response.text())
}
