/** A connector's entries in the offsets topic. See docs/formats/connector-format.md. */

import { isObject, type Json, type JsonObject, parsedJson } from '../../../base/json/json.ts'
import type { RecordToSend } from '../../../client/producer.ts'
import { RESET_OFFSETS } from '../../notices/choices.ts'
import { ConnectError } from '../errors.ts'
import { OFFSETS_TOPIC } from './names.ts'

/**
 *     offset   of a source, by its partition
 *     history  what a source remembers of its input, by an id of its own
 *     input    what a sink knows of a partition, by `{topic, partition}`
 *     state    of a sink's plugin, by the same
 *     table    whether a sink has all of a topic's table, by `{topic}`
 *     topic    that a topic is in use, by the same
 *     partitions  how many a topic had when a source first wrote to it, by the same
 */
export type Kind = 'offset' | 'history' | 'input' | 'state' | 'table' | 'topic' | 'partitions'

export interface OffsetTopicEntry {
  readonly kind: Kind
  readonly id: JsonObject
  /** The value null removes the entry. */
  readonly value: JsonObject | null
}

const VERSION = 1
const KINDS: readonly Kind[] = [
  'offset',
  'history',
  'input',
  'state',
  'table',
  'topic',
  'partitions',
]

export class Entries {
  /** The keys of this connector's records, and no others, begin with this prefix. */
  readonly prefix: Buffer
  readonly #connector: string
  /** The unparsed values by key. Most are replaced while the topic is read, and never parsed. */
  readonly #stored = new Map<string, string>()

  constructor(connector: string) {
    this.#connector = connector
    this.prefix = Buffer.from(`[${JSON.stringify(connector)},`)
  }

  /** `get` and `all` throw `ConnectError` for an entry that is damaged or of a later version. */
  get(kind: Kind, id: JsonObject): JsonObject | undefined {
    const text = this.#stored.get(this.#keyOf(kind, id))
    return text === undefined ? undefined : this.#valueOf(text)
  }

  all(kind: Kind): (OffsetTopicEntry & { readonly value: JsonObject })[] {
    return this.#ids(kind).map(([id, text]) => ({ kind, id, value: this.#valueOf(text) }))
  }

  /** Returns entries that remove all stored entries of these kinds, also unreadable ones. */
  removals(kinds: readonly Kind[] = KINDS): OffsetTopicEntry[] {
    return kinds.flatMap((kind) => this.#ids(kind).map(([id]) => ({ kind, id, value: null })))
  }

  apply({ key, value }: { readonly key: Buffer | null; readonly value: Buffer | null }): void {
    if (value === null) this.#stored.delete(String(key))
    else this.#stored.set(String(key), value.toString())
  }

  recordOf({ kind, id, value }: OffsetTopicEntry): RecordToSend {
    return {
      topic: OFFSETS_TOPIC,
      partition: 0,
      key: Buffer.from(this.#keyOf(kind, id)),
      value: value && Buffer.from(JSON.stringify({ version: VERSION, value })),
    }
  }

  #ids(kind: Kind): [JsonObject, string][] {
    return [...this.#stored].flatMap(([key, text]): [JsonObject, string][] => {
      const parts = parsedJson(key)
      const [, own, id] = Array.isArray(parts) ? parts : []
      return own === kind && isObject(id) ? [[id, text]] : []
    })
  }

  #keyOf(kind: Kind, id: JsonObject): string {
    return JSON.stringify([this.#connector, kind, inOrder(id)])
  }

  #valueOf(text: string): JsonObject {
    const json = parsedJson(text)
    const { version, value } = isObject(json) ? json : { version: null, value: null }
    if (version === VERSION && isObject(value)) return value
    const reason =
      typeof version === 'number' && version > VERSION
        ? `have version ${version}, from a later release of Ottla. Run that release`
        : 'are damaged. Stop the connector, and reset its offsets'
    throw new ConnectError(`The offsets of ${this.#connector} in ${OFFSETS_TOPIC} ${reason}`, {
      choices: [RESET_OFFSETS],
    })
  }
}

/** Sorts an object's fields, so that an id has one key however a user orders them. */
function inOrder(json: Json): Json {
  if (!isObject(json)) return json
  const names = Object.keys(json).sort()
  return Object.fromEntries(names.map((name) => [name, inOrder(json[name] ?? null)]))
}
