/** An error may end with the record that has caused it. Only those who may read it see it. */
import { isUtf8 } from 'node:buffer'
import { escapeControls } from '../../base/escape-controls.ts'

const START = '\nThe record: '
const MAX_CHARACTERS = 400

/** Returns the message with the start of the record's text, if it may be shown. */
export function withRecord(message: string, text: string | undefined): string {
  if (text === undefined) return message
  const more = text.length > MAX_CHARACTERS ? '…' : ''
  return `${message}${START}${escapeControls(text.slice(0, MAX_CHARACTERS).toWellFormed())}${more}`
}

/** Returns a key or a value as text, or else in hex. */
export function shownBytes(bytes: Buffer | null): string {
  if (bytes === null) return 'null'
  if (!isUtf8(bytes) || bytes.includes(0)) return `0x${bytes.toString('hex', 0, MAX_CHARACTERS)}`
  // JsonConverter puts the schema first, which would fill the room.
  const text = bytes.toString()
  const start = text.startsWith('{"schema":') ? text.indexOf(',"payload":') : -1
  return start === -1 ? text : `{…${text.slice(start)}`
}

/** Returns the message for a log, which must not have the content of records. */
export function withoutRecord(message: string): string {
  return message.split(START, 1)[0] ?? ''
}
