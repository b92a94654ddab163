import type { Json } from '../../../../base/json/json.ts'
import { shortenText } from '../../plugins/values.ts'

/** Pairs of what to show, such as `${env:PASSWORD}` or `[hidden]`, and the secret value. */
export type Secrets = readonly (readonly [reference: string, value: string])[]

export type Redact = (text: string) => string

/** Shorter values are not redacted, because they occur in too many ordinary words. */
const MIN_CHARACTERS = 3

/** Returns a function that puts the references back in place of their values. */
export function makeRedactor(secrets: Secrets): Redact {
  const references = new Map(
    secrets.flatMap(([reference, value]) =>
      spellings(value.trim()).map((each) => [each, shortenText(reference)]),
    ),
  )
  if (references.size === 0) return (text) => text
  const longestFirst = [...references.keys()].sort((one, other) => other.length - one.length)
  const pattern = new RegExp(longestFirst.map(RegExp.escape).join('|'), 'g')
  return (text) => text.replace(pattern, (found) => references.get(found) ?? '')
}

export function redactJson(json: Json, redact: Redact): Json {
  if (typeof json === 'string') return redact(json)
  if (typeof json !== 'object' || json === null) return json
  if (Array.isArray(json)) return json.map((each) => redactJson(each, redact))
  return Object.fromEntries(
    Object.entries(json).map(([key, each]) => [key, redactJson(each, redact)]),
  )
}

/** Returns the forms of a value in messages: plain, URL-encoded, and escaped for JSON. */
function spellings(value: string): string[] {
  if (value.length < MIN_CHARACTERS) return []
  const wellFormed = Buffer.from(value).toString()
  return [value, encodeURIComponent(wellFormed), JSON.stringify(value).slice(1, -1)]
}
