/** An error may end with the record that has caused it. Only those who may change the job see it. */
import { escapeControls } from '../../base/escape-controls.ts'

const START = '\nThe record: '
const MAX_CHARACTERS = 400

/** Returns the message with the start of the record's text, if it may be shown. */
export function withRecord(message: string, text: string | undefined): string {
  if (text === undefined) return message
  const more = text.length > MAX_CHARACTERS ? '…' : ''
  return `${message}${START}${escapeControls(text.slice(0, MAX_CHARACTERS).toWellFormed())}${more}`
}

/** Returns the message for a log, which must not have the content of records. */
export function withoutRecord(message: string): string {
  return message.split(START, 1)[0] ?? ''
}
