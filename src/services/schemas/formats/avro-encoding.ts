import {
  type ExactJson,
  excerpt,
  isExactObject,
  isList,
  member,
} from '../../../base/json/exact-json.ts'
import { MAX_NESTED } from '../../../base/json/json.ts'
import { AvroOutput } from './avro-output.ts'
import { type Reading, writeScalar } from './avro-scalars.ts'
import { type AvroRecord, type AvroType, fullName, typeName } from './avro-types.ts'
import type { JsonForm } from './format.ts'
import { withField } from './mismatch.ts'

/** Encoding needs a limit, since defaults can contain defaults, and nested unions multiply. */
const MAX_STEPS = 5_000_000
const MAX_BYTES = 64 * 1024 * 1024
const KEY: AvroType = { kind: 'string', properties: [] }

/** One output serves all values, since each is encoded without a pause. */
const output = new AvroOutput()

/** Why a value does not fit. It is no `Error`, since most are dropped for another union branch. */
interface Mismatch {
  /** The path to the value, innermost step first. */
  readonly path: (string | number)[]
  readonly cause: () => string
}

/**
 * Converts JSON to Avro's binary encoding. The value of a union may name its type, as in Avro's own
 * JSON encoding. Throws an `Error` that names the field and the cause.
 */
export function jsonToAvro(type: AvroType, json: ExactJson, form: JsonForm = 'plain'): Buffer {
  try {
    const mismatch = new Encoding().value(type, json, form === 'plain' ? 'converting' : form)
    if (mismatch === undefined) return output.end()
    throw new Error(withField(mismatch.path.reverse(), mismatch.cause()))
  } finally {
    output.clear()
  }
}

/** Reports whether a value fits a type that contains no others. */
export function fitsScalar(type: AvroType, json: ExactJson, reading: Reading): boolean {
  const wanted = writeScalar(output, type, json, reading)
  output.clear()
  return wanted === undefined
}

class Encoding {
  #steps = 0
  /** The bytes of union branches that did not fit, which count towards the limit. */
  #droppedBytes = 0
  #depth = 0

  value(type: AvroType, json: ExactJson, reading: Reading): Mismatch | undefined {
    this.#step(1)
    if (type.kind === 'union') return this.#union(type.branches, json, reading)
    if (this.#depth > MAX_NESTED)
      throw new Error(`the value is nested more than ${MAX_NESTED} deep`)
    this.#depth++
    const mismatch = this.#single(type, json, reading)
    this.#depth--
    return mismatch
  }

  #single(type: AvroType, json: ExactJson, reading: Reading): Mismatch | undefined {
    switch (type.kind) {
      case 'record':
        return this.#record(type, json, reading)
      case 'array':
        if (!isList(json)) return isNot(json, 'an array')
        return this.#block([...json.entries()], type.items, reading)
      case 'map':
        if (!isExactObject(json)) return isNot(json, 'an object')
        return this.#block(Object.entries(json), type.values, reading)
      default: {
        const wanted = writeScalar(output, type, json, reading)
        if (wanted !== undefined) return isNot(json, wanted)
        this.#checkSize()
        return undefined
      }
    }
  }

  #block(
    entries: readonly (readonly [string | number, ExactJson])[],
    type: AvroType,
    reading: Reading,
  ): Mismatch | undefined {
    this.#step(entries.length)
    if (entries.length > 0) this.#long(entries.length)
    for (const [key, item] of entries) {
      const ofKey = typeof key === 'string' ? this.value(KEY, key, reading) : undefined
      const mismatch = ofKey ?? this.value(type, item, reading)
      if (mismatch !== undefined) return inside(key, mismatch)
    }
    this.#long(0)
    return undefined
  }

  #record(type: AvroRecord, json: ExactJson, reading: Reading): Mismatch | undefined {
    if (!isExactObject(json)) return isNot(json, `an object (the record ${fullName(type)})`)
    const keys = reading === 'default' ? [] : Object.keys(json)
    this.#step(keys.length)
    const names = fieldNames(type)
    const unknown = keys.find((key) => !names.has(key))
    if (unknown !== undefined)
      return { path: [unknown], cause: () => `${fullName(type)} has no such field` }
    for (const field of type.fields) {
      const given = member(json, field.name)
      const mismatch =
        given === undefined
          ? this.#default(field.type, reading === 'complete' ? undefined : field.defaultValue)
          : this.value(field.type, given, reading)
      if (mismatch !== undefined) return inside(field.name, mismatch)
    }
    return undefined
  }

  #default(type: AvroType, json: ExactJson | undefined): Mismatch | undefined {
    if (json === undefined) return { path: [], cause: () => 'it is missing, and has no default' }
    const mismatch = this.value(type, json, 'default')
    return (
      mismatch && { ...mismatch, cause: () => `it is missing, and its default ${mismatch.cause()}` }
    )
  }

  /** Takes the first branch that fits as it is, else the first to which the value converts. */
  #union(branches: readonly AvroType[], json: ExactJson, reading: Reading): Mismatch | undefined {
    this.#step(branches.length)
    const first = reading === 'standard' ? namedBranch(branches, json) : undefined
    if (first !== undefined) return this.#branch(...first, reading)
    const hasChoice = branches.filter(({ kind }) => kind !== 'null').length > 1
    const readings: Reading[] =
      (reading === 'converting' || reading === 'standard') && (hasChoice || isBlank(json))
        ? ['complete', 'exact', reading]
        : [reading]
    let mismatches: Mismatch[] = []
    for (const each of readings) {
      mismatches = []
      for (const [index, branch] of branches.entries()) {
        const mismatch = this.#branch(index, branch, json, each)
        if (mismatch === undefined) return undefined
        if (branch.kind !== 'null') mismatches.push(mismatch)
      }
    }
    const named = namedBranch(branches, json)
    if (named !== undefined) return this.#branch(...named, reading)
    // If one branch failed only inside the value, its message says more than a list of all.
    const deeper = mismatches.filter(({ path }) => path.length > 0)
    const [only, second] = deeper.length > 0 ? deeper : mismatches
    if (only !== undefined && second === undefined) return only
    return {
      path: [],
      cause: () => `${excerpt(json)} fits none of ${branches.map(typeName).join(', ')}`,
    }
  }

  #branch(index: number, type: AvroType, json: ExactJson, reading: Reading): Mismatch | undefined {
    const { length } = output
    this.#long(index)
    const mismatch = this.value(type, json, reading)
    if (mismatch === undefined) return undefined
    this.#droppedBytes += output.length - length
    output.length = length
    return mismatch
  }

  #long(value: number): void {
    output.long(value)
    this.#checkSize()
  }

  #checkSize(): void {
    if (this.#droppedBytes + output.length > MAX_BYTES)
      throw new Error(`the value takes more than ${MAX_BYTES} bytes`)
  }

  #step(count: number): void {
    this.#steps += count
    if (this.#steps > MAX_STEPS)
      throw new Error(`the value takes more than ${MAX_STEPS} steps to encode`)
  }
}

/** The branch that a value such as `{"int": 1}` names, and what it wraps. */
function namedBranch(branches: readonly AvroType[], json: ExactJson) {
  const [wrapper, other] = isExactObject(json) ? Object.entries(json) : []
  if (wrapper === undefined || other !== undefined) return undefined
  const [name, wrapped] = wrapper
  const branch =
    branches.find((each) => typeName(each) === name) ??
    branches.find((each) => 'name' in each && each.name === name)
  return branch && ([branches.indexOf(branch), branch, wrapped] as const)
}

const namesOfFields = new WeakMap<AvroRecord, ReadonlySet<string>>()

function fieldNames(record: AvroRecord): ReadonlySet<string> {
  return namesOfFields.getOrInsertComputed(
    record,
    () => new Set(record.fields.map(({ name }) => name)),
  )
}

/** A blank string converts to null, but only if no branch takes it as a string. */
function isBlank(json: ExactJson): boolean {
  return typeof json === 'string' && json.trim() === ''
}

function isNot(json: ExactJson, wanted: string): Mismatch {
  return { path: [], cause: () => `${excerpt(json)} is not ${wanted}` }
}

function inside(step: string | number, mismatch: Mismatch): Mismatch {
  mismatch.path.push(step)
  return mismatch
}
