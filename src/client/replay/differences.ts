import {
  ApiKey,
  type ApiName,
  clientCodecs,
  type ResponseDrafts,
  serverCodecs,
  Writer,
} from '#protocol'
import type { CarriedIds } from './carried-ids.ts'

export interface ChangedField {
  /** The path of the field, such as `topics.orders.errorCode`. */
  readonly field: string
  readonly was: string
  readonly is: string
}

/** Fields that depend on the address, the time or the load of a broker, not on its behaviour. */
const OF_THE_MOMENT = new Set([
  'host',
  'port',
  'rack',
  'throttleTimeMs',
  'logAppendTimeMs',
  'timestamp',
])

const MAX_VALUE = 60

/** Returns the response as the client received it: older versions omit some fields. */
export function asTold(name: ApiName, version: number, response: unknown): unknown {
  const codec = serverCodecs.get(ApiKey[name])
  const writer = new Writer()
  // The cast is safe, since the recorder stored what was passed to the codec of this API.
  codec?.writeResponse(writer, response as ResponseDrafts[ApiName], version)
  const bytes = Buffer.concat(writer.finish())
  return clientCodecs[name].readResponse(bytes, 0, bytes.length, version)
}

/** Returns the fields that differ between two responses, and adds generated ids to `ids`. */
export function differences(
  ids: CarriedIds,
  was: unknown,
  is: unknown,
  { name = '', path = '' }: { readonly name?: string; readonly path?: string } = {},
): ChangedField[] {
  if (OF_THE_MOMENT.has(name) || ids.learn(name, was, is)) return []
  const changed = [{ field: path, was: shown(was), is: shown(is) }]
  if (name === 'records') return isEmpty(was) === isEmpty(is) ? [] : changed
  if (Buffer.isBuffer(was) && Buffer.isBuffer(is)) return was.equals(is) ? [] : changed
  if (!isTree(was) || !isTree(is)) return was === is ? [] : changed
  const present = new Map(partsOf(is))
  if (Array.isArray(was) && was.length !== present.size) return changed
  return partsOf(was).flatMap(([label, part]) =>
    differences(ids, part, present.get(label), {
      name: Array.isArray(was) ? name : label,
      path: path === '' ? label : `${path}.${label}`,
    }),
  )
}

/**
 * Returns the named parts of an object or list. A list's entries go by their name if they have one,
 * since brokers list topics in any order.
 */
function partsOf(tree: object): [string, unknown][] {
  if (!Array.isArray(tree)) return Object.entries(tree)
  return tree.map((entry, index) => {
    const { name, topic } = Object(entry)
    return [String(name ?? topic ?? index), entry]
  })
}

function isTree(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Buffer.isBuffer(value)
}

function isEmpty(records: unknown): boolean {
  if (Array.isArray(records)) return records.every(isEmpty)
  return !Buffer.isBuffer(records) || records.length === 0
}

function shown(value: unknown): string {
  if (Buffer.isBuffer(value)) return `${value.length} bytes`
  if (Array.isArray(value)) return `${value.length} of them`
  const text = typeof value === 'string' ? value : String(JSON.stringify(value))
  return text.length > MAX_VALUE ? `${text.slice(0, MAX_VALUE - 1)}…` : text
}
