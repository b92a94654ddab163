import {
  Alias,
  Anchored,
  Collection,
  Digits,
  MERGE,
  type Refuse,
  type Reserve,
} from './yaml-values.ts'

/** With its aliases, a file may have this many values, or `MAX_GROWTH` times those written. */
const MAX_VALUES = 10_000_000
const MAX_GROWTH = 100
const MAX_CHARACTERS = 2_000_000_000
/** What the anchor of a value stands for while that value is read. */
const UNFINISHED = Symbol('unfinished')
/** The memory that one entry takes while a map is merged. */
const ENTRY_BYTES = 100

/** Resolves aliases and merge keys. An alias shares its value, and so takes constant time. */
export class Aliases {
  readonly #anchors = new Map<string, unknown>()
  readonly #maxValues: number
  readonly #refuse: Refuse
  readonly #reserve: Reserve
  #mergedValues = 0

  constructor(writtenValues: number, refuse: Refuse, reserve: Reserve) {
    this.#maxValues = Math.max(MAX_VALUES, MAX_GROWTH * writtenValues)
    this.#refuse = refuse
    this.#reserve = reserve
  }

  /** Returns the value without `Alias`, `Anchored` and `MERGE`. It changes collections in place. */
  resolved(written: unknown): unknown {
    if (written instanceof Alias) return this.#valueOf(written)
    if (written instanceof Anchored) {
      const { name } = written
      this.#anchors.set(name, UNFINISHED)
      const value = this.resolved(written.value)
      // An anchor of the same name inside the value comes later in the file, and so it counts.
      if (this.#anchors.get(name) === UNFINISHED) this.#anchors.set(name, value)
      return value
    }
    if (!(written instanceof Collection)) return written
    const { items } = written
    for (let at = 0; at < items.length; at++) items[at] = this.resolved(items[at])
    if (written.isMap && !hasPlainKeys(written)) this.#merge(written)
    this.#measure(written)
    return written
  }

  #valueOf({ name, line }: Alias): unknown {
    const value = this.#anchors.get(name)
    if (value === undefined) {
      this.#refuse(line, `no anchor before *${name} has that name; quote a text that begins with *`)
    }
    if (value === UNFINISHED) this.#refuse(line, `*${name} is inside the value that it stands for`)
    return value
  }

  /** A map's own entries override those of `<<`, and an earlier merged map a later one. */
  #merge(map: Collection): void {
    const entries = new Map<unknown, { value: unknown; line: number }>()
    for (const [at, [key, value]] of map.entries().entries()) {
      const line = map.lineAt(2 * at)
      this.#reserve(line, ENTRY_BYTES)
      if (key !== MERGE) entries.set(key, { value, line })
      else {
        for (const source of value instanceof Collection && !value.isMap ? value.items : [value]) {
          if (!(source instanceof Collection && source.isMap)) {
            this.#refuse(line, '<< needs a map, or a list of maps')
          }
          this.#mergedValues += source.items.length
          this.#requireFew(this.#mergedValues, line)
          this.#reserve(line, (ENTRY_BYTES * source.items.length) / 2)
          for (const [index, [key, value]] of source.entries().entries()) {
            if (!entries.has(key)) entries.set(key, { value, line: source.lineAt(2 * index) })
          }
        }
      }
    }
    map.items = [...entries].flatMap(([key, { value }]) => [key, value])
    map.lines = [...entries.values()].flatMap(({ line }) => [line, line])
  }

  #measure(collection: Collection): void {
    const { items } = collection
    for (let at = 0; at < items.length; at++) {
      const item = items[at]
      const text = item instanceof Digits ? item.text : item
      if (typeof text === 'string') collection.characters += text.length
      if (item instanceof Collection) collection.characters += item.characters
      collection.values += item instanceof Collection ? item.values : 1
      const line = collection.lineAt(at)
      this.#requireFew(collection.values, line)
      if (collection.characters > MAX_CHARACTERS) {
        this.#refuse(line, `with its aliases, the file has more than ${MAX_CHARACTERS} characters`)
      }
    }
  }

  #requireFew(values: number, line: number): void {
    if (values <= this.#maxValues) return
    this.#refuse(line, `with its aliases, the file has more than ${this.#maxValues} values`)
  }
}

/** Reports whether no key is `<<`, and none is repeated, as by an alias, or by 1 and "1". */
function hasPlainKeys({ items }: Collection): boolean {
  const keys = new Set<unknown>()
  for (let at = 0; at < items.length; at += 2) keys.add(items[at])
  return !keys.has(MERGE) && keys.size === items.length / 2
}
