import { didYouMean } from '../../base/nearest.ts'
import { isJson } from '../../services/input/input-format.ts'
import { ANYTHING, type Kind } from '../options/checked-options.ts'
import { HeapGuard } from './heap-guard.ts'
import { InitError } from './init-error.ts'
import { Aliases } from './yaml-aliases.ts'
import { YamlReader } from './yaml-reader.ts'
import { Collection, Digits, MAX_DEPTH, TOO_DEEP } from './yaml-values.ts'

/** The keys and indexes that lead to a value. */
export type Path = readonly (string | number)[]

/** The memory that a value and a character take at most while they are checked or become JSON. */
const VALUE_BYTES = 48
const CHARACTER_BYTES = 4

/** The content of a YAML file, with the line of each value. Its methods throw `InitError`. */
export class YamlFile {
  readonly #name: string
  readonly #content: unknown
  readonly #heap = new HeapGuard()

  constructor(name: string, text: string) {
    this.#name = name
    const refuse = (line: number, reason: string) => this.#refuseAt(line, reason)
    const reserve = (line: number, bytes: number) =>
      this.#heap.reserve(bytes, () => `${name} line ${line}`)
    const lines = text.replace(/\r\n?/g, '\n')
    const reader = new YamlReader((line, why) => refuse(line, why + hintOn(lines, line)), reserve)
    const written = reader.read(lines)
    this.#content = new Aliases(reader.count, refuse, reserve).resolved(written)
  }

  /**
   * Returns the content if it is of this kind. A number or a boolean counts as text where text is
   * asked for. A value of the kind `ANYTHING` becomes text: a string as it is, all else as JSON.
   */
  checked(kind: Kind): unknown {
    return this.#checked(this.#content, kind, [], 'the file')
  }

  /** Returns the line of a value, or of the nearest value around it. */
  lineOf(path: Path): number {
    let [value, line] = [this.#content, 1]
    for (const step of path) {
      if (!(value instanceof Collection)) break
      const at = value.indexOf(step)
      if (value.items[at] === undefined) break
      line = value.lineAt(at)
      value = value.items[at]
    }
    return line
  }

  placeOf(path: Path): string {
    return `${this.#name} line ${this.lineOf(path)}`
  }

  refuse(path: Path, reason: string): never {
    this.#refuseAt(this.lineOf(path), reason)
  }

  /** Refuses the file at a value unless the heap has room for this many bytes. */
  reserve(path: Path, bytes: number): void {
    this.#heap.reserve(bytes, () => this.placeOf(path))
  }

  #refuseAt(line: number, reason: string): never {
    throw new InitError(`${this.#name} line ${line}: ${reason}`)
  }

  #checked(given: unknown, kind: Kind, path: Path, name: string): unknown {
    if (given === null) this.refuse(path, `${name} is empty`)
    this.reserve(path, VALUE_BYTES)
    const isCollection = given instanceof Collection
    const { items } = kind
    if (isCollection && items === undefined && kind.fields === undefined) {
      this.reserve(path, given.values * VALUE_BYTES + given.characters * CHARACTER_BYTES)
    }
    if (kind.accepts === ANYTHING.accepts) {
      return isCollection ? this.#jsonOf(given, [...path]) : String(given)
    }
    const forms = isCollection
      ? [given.isMap ? {} : given.items]
      : [String(given), given instanceof Digits ? given.value : given]
    const value = forms.find(kind.accepts)
    if (value === undefined) this.refuse(path, `${name} must be ${kind.is}`)
    if (isCollection && given.isMap) return this.#checkedMap(given, kind, path, name)
    if (!Array.isArray(value) || items === undefined) return value
    this.reserve(path, 8 * value.length)
    return value.map((item, at) => this.#checked(item, items, [...path, at], `an item of ${name}`))
  }

  #checkedMap(given: Collection, kind: Kind, path: Path, name: string): object {
    const { fields = {}, items } = kind
    const names = Object.keys(fields)
    this.reserve(path, 3 * VALUE_BYTES * given.items.length)
    const entries = given.entries().flatMap(([written, value]) => {
      const key = keyOf(written) ?? this.refuse(path, 'a key must be a string')
      const own = Object.hasOwn(fields, key) ? fields[key] : items
      if (own === undefined) {
        const hint = didYouMean(key, names, `; ${name} takes ${names.join(', ')}`)
        this.refuse([...path, key], `unknown key ${key}${hint}`)
      }
      // A key without a value is an empty list, as when all its items are commented out.
      if (value === null && own.accepts([]) && own.items !== undefined) return []
      return [[key, this.#checked(value, own, [...path, key], key)]]
    })
    const missing = names.find((key) => fields[key]?.isRequired && given.indexOf(key) === -1)
    if (missing !== undefined) this.refuse(path, `${name} needs the key ${missing}`)
    return Object.fromEntries(entries)
  }

  /** `path` grows and shrinks on the way. */
  #jsonOf(value: unknown, path: (string | number)[]): string {
    if (path.length > MAX_DEPTH) this.refuse(path, TOO_DEEP)
    if (value instanceof Digits) {
      if (isJson(value.text)) return value.text
      this.refuse(path, `${value} is no number of JSON; put it in quotes if it is text`)
    }
    if (!(value instanceof Collection)) return JSON.stringify(value)
    const below = (step: string | number, item: unknown) => {
      path.push(step)
      const json = this.#jsonOf(item, path)
      path.pop()
      return json
    }
    if (!value.isMap) return `[${value.items.map((item, at) => below(at, item))}]`
    const members = value.entries().map(([key, item]) => {
      if (typeof key !== 'string') this.refuse(path, 'a key must be a string')
      return `${JSON.stringify(key)}:${below(key, item)}`
    })
    return `{${members}}`
  }
}

/** Text that is copied from a web page may have spaces that YAML takes for letters. */
function hintOn(text: string, line: number): string {
  const hasOne = text.includes('\u00a0') && text.split('\n', line).at(-1)?.includes('\u00a0')
  return hasOne ? '; the line has a no-break space (U+00A0)' : ''
}

function keyOf(written: unknown): string | undefined {
  return written instanceof Collection ? undefined : String(written)
}
