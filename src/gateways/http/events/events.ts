import type { HttpError } from '../../../http/http-error.ts'
import { errorBody } from '../errors.ts'

export interface Event {
  readonly type: 'record' | 'subscribed' | 'position' | 'gap' | 'failure'
  /** The id with which a subscriber resumes after this event. */
  readonly id: string | undefined
  /** The event's data: a JSON object on one line. */
  readonly json: string
}

/** Tells a subscriber that it misses records, or that the log was truncated or replaced. */
export interface Gap {
  readonly reason: 'removed' | 'unreadable' | 'truncated' | 'recreated'
  readonly message: string
  readonly partition?: number
  /** The offset at which the subscriber was. It continues at `to`. */
  readonly from?: number
  readonly to?: number
}

export function notice(type: Event['type'], id: string | undefined, fields: object): Event {
  return { type, id, json: JSON.stringify(fields) }
}

export function failure(error: HttpError): Event {
  return notice('failure', undefined, errorBody(error))
}

/** Events that are written together. All subscribers that get them share their bytes. */
export class Events {
  readonly list: readonly Event[]
  readonly recordCount: number
  /** The length of the events' JSON without their ids. Fetch quotas are charged by it. */
  readonly jsonLength: number
  #ofStream: readonly Buffer[] | undefined
  #ofSocket: { readonly name: string; readonly messages: readonly Buffer[] } | undefined

  constructor(list: readonly Event[]) {
    this.list = list
    this.recordCount = list.reduce((count, { type }) => count + (type === 'record' ? 1 : 0), 0)
    this.jsonLength = list.reduce((length, { json }) => length + json.length, 0)
  }

  /** Encodes the events for the WebSocket subscription `name`, or else as server-sent events. */
  chunks(name: string | undefined): readonly Buffer[] {
    if (name === undefined) {
      this.#ofStream ??= [Buffer.from(this.list.map(streamText).join(''))]
      return this.#ofStream
    }
    if (this.#ofSocket?.name === name) return this.#ofSocket.messages
    const quoted = JSON.stringify(name)
    const messages = this.list.map((event) => Buffer.from(messageText(event, quoted)))
    this.#ofSocket ??= { name, messages }
    return messages
  }
}

/** Formats a server-sent event. Only records lack a name, so `onmessage` gets only them. */
export function streamText({ type, id, json }: Event): string {
  const name = type === 'record' ? '' : `event: ${type}\n`
  return `${name}${id === undefined ? '' : `id: ${id}\n`}data: ${json}\n\n`
}

function messageText({ type, id, json }: Event, quotedName: string): string {
  const head = `{"type":"${type}","subscription":${quotedName}${id === undefined ? '' : `,"id":"${id}"`}`
  if (type === 'record') return `${head},"record":${json}}`
  return json === '{}' ? `${head}}` : `${head},${json.slice(1)}`
}
