import { isUtf8 } from 'node:buffer'
import { MAX_NESTED, parseJsonString } from '../../../base/json/json.ts'
import type { DataType } from '../topics/data-type.ts'
import type { ByteList } from './byte-list.ts'
import { afterBlanks, INVALID, JsonWords, startsAt } from './json-words.ts'
import { Field, Kind, Shape } from './shape.ts'

/** Further fields at the top level are columns only if the statement names them. */
export const MAX_COLUMNS = 1_000
/** An object with more fields stays JSON, as does a value beyond the next two limits. */
const MAX_NESTED_FIELDS = 200
const MAX_TYPED_DEPTH = 32
const MAX_FIELDS = 10_000

const BYTE_ORDER_MARK = Buffer.from('\ufeff')
const [OPEN_OBJECT, CLOSE_OBJECT, OPEN_ARRAY, CLOSE_ARRAY] = [0x7b, 0x7d, 0x5b, 0x5d]
const [QUOTE, COMMA, COLON] = [0x22, 0x2c, 0x3a]

export interface FieldChoice {
  readonly isNamed: (field: string) => boolean
  /** Whether the statement also needs the fields that it does not name. */
  readonly needsAll: boolean
}

/**
 * Checks values as JSON, learns the types of all of them, and copies the fields that a statement
 * needs. A sample would miss a field that appears late, and DuckDB takes three times as long.
 * The tokenizer of `base/json` has only 0.65 of its speed, even if nothing is done with the tokens.
 */
export class JsonScanner {
  readonly root = new Shape()
  /** The fields that are copied, each under its index. */
  readonly copied: Field[] = []
  hasTooManyFields = false
  readonly #choice: FieldChoice
  readonly #out: ByteList
  readonly #words = new JsonWords()
  readonly #declared = new Set<DataType>()
  #fieldCount = 0
  /** Shapes change only in this second pass over a value, so that a broken value changes none. */
  #isLearning = false
  #hasNews = false
  #isTyped = false

  constructor(choice: FieldChoice, out: ByteList) {
    this.#choice = choice
    this.#out = out
  }

  declare(type: DataType): void {
    if (this.#declared.has(type)) return
    this.#declared.add(type)
    this.root.declare(type)
    for (const field of this.root.fields.values()) this.#choose(field)
  }

  /**
   * Writes `,"INDEX":VALUE` for each needed field of an object. `type` is given if a schema vouches
   * for it. Returns undefined, and writes nothing, if the bytes are not JSON.
   */
  scan(bytes: Buffer, type?: DataType): 'object' | 'other' | undefined {
    const start = afterBlanks(bytes, startsAt(bytes, 0, BYTE_ORDER_MARK) ? 3 : 0)
    const { length } = this.#out
    this.#isTyped = type !== undefined
    if (type !== undefined) {
      this.declare(type)
      if (typeof type === 'string' || type.kind !== 'struct') return 'other'
    }
    this.#isLearning = false
    this.#hasNews = false
    this.#words.bits = 0
    const end = this.#value(bytes, start, this.root, 0)
    const isWhole = end !== INVALID && afterBlanks(bytes, end) === bytes.length
    if (!isWhole || (this.#words.bits >= 0x80 && !isUtf8(bytes))) {
      this.#out.length = length
      return undefined
    }
    if (this.#hasNews) {
      this.#out.length = length
      this.#isLearning = true
      this.#value(bytes, start, this.root, 0)
    }
    return bytes[start] === OPEN_OBJECT ? 'object' : 'other'
  }

  /** Returns the end of a value, and records its type in `shape` if there is one. */
  #value(bytes: Buffer, start: number, shape: Shape | undefined, depth: number): number {
    const first = bytes[start]
    if (first !== OPEN_OBJECT && first !== OPEN_ARRAY) {
      const end = this.#words.scalar(bytes, start)
      if (shape !== undefined) this.#found(shape, this.#words.kind)
      return end
    }
    if (depth >= MAX_NESTED) return INVALID
    const kind = first === OPEN_OBJECT ? Kind.OBJECT : Kind.ARRAY
    if (shape !== undefined) this.#found(shape, depth < MAX_TYPED_DEPTH ? kind : Kind.JSON)
    const isFollowed =
      depth === 0 || (depth < MAX_TYPED_DEPTH && !((shape?.kinds ?? 0) & Kind.JSON))
    const followed = isFollowed ? shape : undefined
    const inside = afterBlanks(bytes, start + 1)
    if (kind === Kind.OBJECT) return this.#members(bytes, inside, followed, depth)
    return this.#items(bytes, inside, followed, depth)
  }

  #found(shape: Shape, kind: number): void {
    if ((shape.kinds & kind) === kind) return
    if (this.#isLearning) shape.kinds |= kind
    else this.#hasNews = true
  }

  #items(bytes: Buffer, start: number, shape: Shape | undefined, depth: number): number {
    if (bytes[start] === CLOSE_ARRAY) return start + 1
    if (shape !== undefined && shape.items === undefined) {
      if (this.#isLearning) shape.items = new Shape()
      else this.#hasNews = true
    }
    for (let at = start; ; at = afterBlanks(bytes, at + 1)) {
      at = this.#value(bytes, at, shape?.items, depth + 1)
      if (at === INVALID) return INVALID
      at = afterBlanks(bytes, at)
      if (bytes[at] !== COMMA) return bytes[at] === CLOSE_ARRAY ? at + 1 : INVALID
    }
  }

  #members(bytes: Buffer, start: number, shape: Shape | undefined, depth: number): number {
    if (bytes[start] === CLOSE_OBJECT) return start + 1
    let previous: Field | undefined
    for (let at = start; ; at = afterBlanks(bytes, at + 1)) {
      // Most records have their fields in the order of the one before.
      let field = previous === undefined ? shape?.first : previous.next
      if (field !== undefined && startsAt(bytes, at, field.written)) at += field.written.length
      else {
        const nameStart = at
        at = bytes[at] === QUOTE ? this.#words.string(bytes, at) : INVALID
        if (at === INVALID) return INVALID
        field = shape && this.#field(shape, nameOf(bytes, nameStart, at), depth)
        if (previous !== undefined) previous.next = field
        else if (shape !== undefined) shape.first = field
      }
      previous = field
      at = afterBlanks(bytes, at)
      if (bytes[at] !== COLON) return INVALID
      const valueStart = afterBlanks(bytes, at + 1)
      const label = field?.label
      const isFollowed = depth > 0 || (label !== undefined && !this.#isTyped)
      at = this.#value(bytes, valueStart, isFollowed ? field?.shape : undefined, depth + 1)
      if (at === INVALID) return INVALID
      if (label !== undefined) {
        this.#out.copy(label)
        this.#out.copy(bytes, valueStart, at)
      }
      at = afterBlanks(bytes, at)
      if (bytes[at] !== COMMA) return bytes[at] === CLOSE_OBJECT ? at + 1 : INVALID
    }
  }

  #field(shape: Shape, name: string, depth: number): Field | undefined {
    const known = shape.fields.get(name)
    if (known !== undefined) return known
    if (depth > 0 && (shape.fields.size >= MAX_NESTED_FIELDS || this.#fieldCount >= MAX_FIELDS)) {
      this.#found(shape, Kind.JSON)
      return undefined
    }
    if (depth === 0 && shape.fields.size >= MAX_COLUMNS && !this.#choice.isNamed(name)) {
      this.hasTooManyFields = true
      return undefined
    }
    this.#hasNews = true
    if (!this.#isLearning) return undefined
    const field = new Field(name)
    shape.fields.set(name, field)
    this.#fieldCount++
    if (depth === 0) this.#choose(field)
    return field
  }

  #choose(field: Field): void {
    if (field.label !== undefined) return
    if (!this.#choice.needsAll && !this.#choice.isNamed(field.name)) return
    field.label = Buffer.from(`,"${this.copied.length}":`)
    this.copied.push(field)
  }
}

function nameOf(bytes: Buffer, start: number, end: number): string {
  const name = bytes.toString('utf8', start + 1, end - 1)
  return name.includes('\\') ? parseJsonString(`"${name}"`) : name
}
