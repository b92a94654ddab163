import { errorText } from '../../../base/error-text.ts'
import { isObject, JsonLimitError, parseJson } from '../../../base/json/json.ts'
import { HttpError } from '../../../http/http-error.ts'
import { shown } from '../../../services/input/input-error.ts'
import { refuse } from '../parameters.ts'
import type { OptionSource } from './options.ts'

/** A JSON object that a client has sent. */
export type Message = Readonly<Record<string, unknown>>

/** Parses a JSON object. Throws `HttpError`, like all functions in this file. */
export function parseMessage(text: string, what: string): Message {
  let value: unknown
  try {
    value = parseJson(text)
  } catch (error) {
    if (error instanceof JsonLimitError) throw new HttpError(400, `${what} ${error.message}`)
    throw new HttpError(400, `${what} is not JSON: ${errorText(error)}`)
  }
  if (isObject(value)) return value
  throw new HttpError(400, `${what} is not a JSON object`)
}

/** Refuses unknown fields, so that a misspelt option does not silently get its default. */
export function checkFields(message: Message, known: readonly string[]): void {
  const unknown = Object.keys(message).find((name) => !known.includes(name))
  if (unknown === undefined) return
  throw new HttpError(400, `there is no field ${shown(unknown)} here, only ${known.join(', ')}`)
}

export function textIn(message: Message, name: string): string {
  const value = message[name]
  return typeof value === 'string' ? value : refuse(name, 'must be given as a string')
}

export function optionsIn(message: Message): OptionSource {
  return (name) =>
    [message[name] ?? []].flat().map((value: unknown) => {
      const isPlain = typeof value === 'string' || Number.isSafeInteger(value)
      return isPlain ? String(value) : refuse(name, 'must be given as a string or a whole number')
    })
}
