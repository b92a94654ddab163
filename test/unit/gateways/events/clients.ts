import { once } from 'node:events'
import { EventSource } from 'eventsource'
import { expect, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'

export interface RecordEvent {
  readonly partition: number
  readonly offset: number
  readonly key: string | null
  readonly value: unknown
  readonly lease: string
  readonly deliveryCount: number
}

export interface Received<Data> {
  readonly type: string
  readonly id: string
  readonly text: string
  readonly data: Data
}

/** Most conditions hold within milliseconds. */
export const soon = <Value>(read: () => Value) => expect.poll(read, { interval: 5 })

/** Follows a stream with `eventsource` until the end of the test. Resolves at `subscribed`. */
export async function openStream(url: string, headers: Record<string, string> = {}) {
  const source = new EventSource(url, {
    fetch: async (to, init) => {
      const send = () => fetch(to, { ...init, headers: { ...headers, ...init.headers } })
      const response = await send()
      // fetch may pick a connection that it has never used, just as the server times that out. HTTP
      // lets a client repeat such a request, but fetch does not do so.
      return response.status === 408 ? send() : response
    },
  })
  onTestFinished(() => source.close())
  const records: Received<RecordEvent>[] = []
  const notices: Received<Record<string, unknown>>[] = []
  for (const type of ['message', 'subscribed', 'position', 'gap', 'failure']) {
    source.addEventListener(type, ({ data: text, lastEventId: id }) => {
      const list = type === 'message' ? records : notices
      list.push({ type, id, text, data: JSON.parse(text) })
    })
  }
  await new Promise((resolve, reject) => {
    source.addEventListener('subscribed', resolve)
    source.addEventListener('error', ({ message }) => reject(new Error(message)))
  })
  const values = () => records.map(({ data }) => data.value)
  const has = (count: number) => soon(() => records.length).toBeGreaterThanOrEqual(count)
  const noticed = (type: string) =>
    notices.filter((each) => each.type === type).map(({ data }) => data)
  return { source, records, notices, values, has, noticed }
}

export interface SocketMessage {
  readonly type: string
  readonly ref?: unknown
  readonly id?: string
  readonly subscription?: string
  readonly record?: RecordEvent
  readonly offset?: number
}

/** Opens the WebSocket of a gateway with `ws`, until the end of the test. */
export async function openSocket(url: string, query = '', options: WebSocket.ClientOptions = {}) {
  const socket = new WebSocket(`${url}/v1/websocket${query}`, options)
  onTestFinished(() => socket.terminate())
  const messages: SocketMessage[] = []
  socket.on('message', (bytes) => messages.push(JSON.parse(String(bytes))))
  await once(socket, 'open')
  const send = (message: object) => socket.send(JSON.stringify(message))
  let refs = 0
  /** Resolves to the answer. */
  const ask = async (message: object) => {
    const ref = `ask ${++refs}`
    send({ ref, ...message })
    await soon(() => messages.some((each) => each.ref === ref)).toBe(true)
    return messages.find((each) => each.ref === ref)!
  }
  const records = () => messages.flatMap(({ record }) => record ?? [])
  const has = (count: number) => soon(() => records().length).toBeGreaterThanOrEqual(count)
  return { socket, messages, send, ask, records, has }
}

export function numbers(count: number, first = 0): number[] {
  return Array.from({ length: count }, (_, index) => first + index)
}
