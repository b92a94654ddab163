import type { HttpError } from '../../../http/http-error.ts'
import { errorBody } from '../errors.ts'

export interface Event {
  readonly type: 'record' | 'subscribed' | 'position' | 'gap' | 'failure'
  /** What a subscriber resumes with after this event. */
  readonly id: string | undefined
  /** An object, on one line. */
  readonly json: string
}

/** Records that a subscriber does not get, or that are not what they were. */
export interface Gap {
  readonly reason: 'removed' | 'unreadable' | 'truncated' | 'recreated'
  readonly message: string
  readonly partition?: number
  /** Where the subscriber was, and where it continues. */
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
  /** Without the ids, which fetch quotas do not count. */
  readonly jsonLength: number
  #ofStream: readonly Buffer[] | undefined
  #ofSocket: { readonly name: string; readonly messages: readonly Buffer[] } | undefined

  constructor(list: readonly Event[]) {
    this.list = list
    this.recordCount = list.reduce((count, { type }) => count + (type === 'record' ? 1 : 0), 0)
    this.jsonLength = list.reduce((length, { json }) => length + json.length, 0)
  }

  /**
   * Returns the messages for a WebSocket's subscription of this name; without one, a stream's text.
   */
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

/** Records have no name, so that `onmessage` gets them and nothing else. */
export function streamText({ type, id, json }: Event): string {
  const name = type === 'record' ? '' : `event: ${type}\n`
  return `${name}${id === undefined ? '' : `id: ${id}\n`}data: ${json}\n\n`
}

function messageText({ type, id, json }: Event, quotedName: string): string {
  const head = `{"type":"${type}","subscription":${quotedName}${id === undefined ? '' : `,"id":"${id}"`}`
  if (type === 'record') return `${head},"record":${json}}`
  return json === '{}' ? `${head}}` : `${head},${json.slice(1)}`
}
