import { isObject } from '../../../base/json/json.ts'
import type { Fields, MessageType } from '../messages/types.ts'
import { invalidPayload } from './json-text.ts'
import { fieldNamed, readField, readMessage } from './read-message.ts'
import type { Match } from './rules.ts'

/** Parameters that all of Google's APIs take, besides those that begin with `$`. */
const OF_SYSTEM = new Set([
  'access_token',
  'alt',
  'callback',
  'fields',
  'key',
  'oauth_token',
  'prettyPrint',
  'quotaUser',
  'uploadType',
  'upload_protocol',
  'userIp',
])

/** Puts a request together from its body, its query and its path. Throws `StatusError`. */
export function requestMessage(
  type: MessageType,
  { name, nameField, bodyField }: Match,
  query: URLSearchParams,
  body: unknown,
): Fields {
  // The Node client sends `""` for an empty message.
  const json = body === undefined || body === null || body === '' ? {} : body
  if (!isObject(json)) throw invalidPayload('Root element must be a message.')
  const isWhole = bodyField === undefined || bodyField === '*'
  let message = readMessage(type, isWhole ? json : { [bodyField]: json })
  // The query counts even if there is a body, because Terraform sends `updateMask` in it.
  for (const key of new Set(query.keys())) {
    if (OF_SYSTEM.has(key) || key.startsWith('$')) continue
    message = withField(type, message, key, query.getAll(key))
  }
  return withField(type, message, nameField, [name])
}

/** Returns the message with a field set. `path` has dots between the names of nested fields. */
function withField(
  type: MessageType,
  message: Fields,
  path: string,
  values: readonly string[],
): Fields {
  const [first = '', ...rest] = path.split('.')
  const field = fieldNamed(type, first)
  if (field !== undefined && rest.length === 0) {
    const json = field.isRepeated ? values : values.at(-1)
    return { ...message, [field.name]: readField(field, json, '') }
  }
  if (field?.kind !== 'message' || field.isRepeated) {
    const reason = `Field '${first}' could not be found in request message.`
    throw invalidPayload(`Unknown name "${first}": Cannot bind query parameter. ${reason}`)
  }
  const nested = message[field.name]
  const before = isObject(nested) ? nested : field.of.defaults
  return { ...message, [field.name]: withField(field.of, before, rest.join('.'), values) }
}
