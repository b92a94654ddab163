import { parseJsonString } from '../../base/json/json.ts'
import { crc32c } from '../../records/crc32c.ts'
import { BinarySizes } from './binary-sizes.ts'
import { type Visitor, walkJson } from './json-walk.ts'
import type { KeyState } from './key-counts.ts'
import { type FieldShare, shareOf, type ValuesData } from './report.ts'

const MAX_DEPTH = 8
const MAX_FIELDS = 2_000
/** An object with more names is taken for a map. */
const MAX_MEMBERS = 300
const MAX_NAME_LENGTH = 100
/** The most hashes of field values that are kept, for all keys. Further keys are not compared. */
const MAX_DIGESTS = 4_000_000
/** A field counts as constant or repeating only after this many values. */
const MIN_COMPARISONS = 10
/** The names for array items and surplus members. Real names keep their quotes, so none clash. */
const [ITEMS, OTHERS] = ['[]', '*']

class Field {
  readonly path: string
  readonly depth: number
  /** The field's index in `KeyState.digests`. Undefined if it can occur twice in a record. */
  readonly index: number | undefined
  readonly children = new Map<string, Field>()
  bytes = 0
  occurrences = 0
  nulls = 0
  firstDigest: number | undefined
  isConstant = true
  comparisons = 0
  repeats = 0

  constructor(path: string, depth: number, index: number | undefined) {
    this.path = path
    this.depth = depth
    this.index = index
  }
}

/** Measures each field's share of the value bytes, and finds constant and repeating fields. */
export class FieldShares {
  readonly #root = new Field('', 0, 0)
  readonly #counts = { json: 0, decoded: 0, other: 0, tombstones: 0 }
  readonly #binarySizes = new BinarySizes()
  #fields = 0
  #digests = 0
  #bytes = 0
  #nameBytes = 0
  #whitespaceBytes = 0

  /** Counts a tombstone, or a value whose fields cannot be read. */
  addOpaque(value: Buffer | null): void {
    this.#counts[value === null ? 'tombstones' : 'other']++
    this.#bytes += value?.length ?? 0
  }

  /** Measures a JSON value. `json` must be valid, and is the value without any schema id. */
  addJson(value: Buffer, json: Buffer, key: KeyState | undefined): void {
    this.#counts.json++
    this.#bytes += value.length
    const { nameBytes, whitespaceBytes } = this.#walk(json, key, (field, from, _, end) => {
      field.bytes += end - from
    })
    this.#nameBytes += nameBytes
    this.#whitespaceBytes += whitespaceBytes
  }

  /** Measures an Avro or Protobuf value, dividing its bytes among its fields by estimated size. */
  addDecoded(value: Buffer, data: Buffer, json: Buffer, key: KeyState | undefined): void {
    this.#counts.decoded++
    this.#bytes += value.length
    /** Fields whose container has not ended yet. */
    const open: { readonly start: number; readonly weight: number }[] = []
    const weights: (readonly [Field, number])[] = []
    this.#walk(json, key, (field, _, start, end) => {
      let weight = 0
      while ((open.at(-1)?.start ?? -1) > start) weight += open.pop()?.weight ?? 0
      weight ||= this.#binarySizes.of(field, json.subarray(start, end), data)
      open.push({ start, weight })
      weights.push([field, weight])
    })
    const total = open.reduce((sum, { weight }) => sum + weight, 0)
    for (const [field, weight] of weights) field.bytes += (data.length * weight) / total
  }

  values(): ValuesData {
    return {
      ...this.#counts,
      namesShare: shareOf(this.#nameBytes, this.#bytes),
      whitespaceShare: shareOf(this.#whitespaceBytes, this.#bytes),
    }
  }

  fields(parent = this.#root): FieldShare[] {
    const largestFirst = [...parent.children].sort(
      ([, left], [, right]) => right.bytes - left.bytes,
    )
    return largestFirst.flatMap(([name, field]) => {
      const { path, bytes, occurrences, nulls, isConstant, comparisons, repeats } = field
      const own = {
        path,
        share: shareOf(bytes, this.#bytes),
        bytes: Math.round(bytes),
        occurrences,
        nullShare: nulls === occurrences ? 1 : Math.min(0.9999, shareOf(nulls, occurrences)),
        isConstant: isConstant && occurrences >= MIN_COMPARISONS,
        repeatShare: comparisons < MIN_COMPARISONS ? null : shareOf(repeats, comparisons),
      }
      // The items of an array get no row, since it would repeat that of the array.
      const isRedundant = name === ITEMS && parent !== this.#root
      return isRedundant ? this.fields(field) : [own, ...this.fields(field)]
    })
  }

  #walk(json: Buffer, key: KeyState | undefined, measure: Visitor<Field>['field']) {
    if (key !== undefined && this.#digests < MAX_DIGESTS) key.digests ??= []
    return walkJson(json, this.#root, {
      member: (parent, name) => this.#child(parent, name),
      item: (parent) => this.#child(parent, ITEMS),
      field: (field, from, start, end) => {
        measure(field, from, start, end)
        this.#compare(field, json, start, end, key?.digests)
      },
    })
  }

  #compare(field: Field, json: Buffer, start: number, end: number, digests?: number[]): void {
    field.occurrences++
    if (json[start] === 0x6e) field.nulls++
    const { index } = field
    const isCompared = digests !== undefined && index !== undefined
    if (!isCompared && !field.isConstant) return
    // `| 0` makes the digest a signed 32-bit number, which V8 stores without allocating.
    const digest = crc32c(json, start, end) | 0
    field.firstDigest ??= digest
    field.isConstant &&= digest === field.firstDigest
    if (!isCompared) return
    if (digests[index] !== undefined) field.comparisons++
    else if (this.#digests >= MAX_DIGESTS) return
    if (digests[index] === digest) field.repeats++
    this.#digests += Math.max(0, index + 1 - digests.length)
    digests[index] = digest
  }

  #child(parent: Field, written: string): Field | undefined {
    const known = parent.children.get(written)
    if (known !== undefined || parent.depth >= MAX_DEPTH) return known
    const isFull = parent.children.size >= MAX_MEMBERS || this.#fields >= MAX_FIELDS
    if (isFull && written !== OTHERS) return this.#child(parent, OTHERS)
    // Beyond `MAX_FIELDS`, each object still gets its `*` child, but that gets no children.
    if (this.#fields >= MAX_FIELDS && parent.path.endsWith(OTHERS)) return undefined
    const isSingle = parent.index !== undefined && written !== ITEMS && written !== OTHERS
    const depth = parent.depth + 1
    const field = new Field(pathOf(parent, written), depth, isSingle ? this.#fields : undefined)
    this.#fields++
    parent.children.set(written, field)
    return field
  }
}

function pathOf({ path }: Field, written: string): string {
  if (written === ITEMS) return path + ITEMS
  const whole: string =
    written === OTHERS ? OTHERS : parseJsonString(Buffer.from(written, 'latin1').toString())
  const name = whole.length > MAX_NAME_LENGTH ? `${whole.slice(0, MAX_NAME_LENGTH)}…` : whole
  const isPlain = written === OTHERS || /^[\p{L}\p{N}_$@-]+$/u.test(name)
  return `${path}${path === '' ? '' : '.'}${isPlain ? name : JSON.stringify(name)}`
}
