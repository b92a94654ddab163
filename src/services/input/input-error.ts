/**
 * A part of a user's input is not a record. The message lacks its subject, such as "line 3", which
 * only the caller knows.
 */
export class InputError extends Error {
  override readonly name = 'InputError'
}

const MAX_SHOWN = 60

/** Quotes the beginning of a text from the input, for a message. */
export function shown(text: string): string {
  return JSON.stringify(text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}…` : text)
}
