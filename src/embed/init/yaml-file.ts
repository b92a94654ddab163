import { isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument, visit } from 'yaml'
import { didYouMean } from '../../base/nearest.ts'
import { isJson } from '../../services/input/input-format.ts'
import { ANYTHING, type Kind } from '../checked-options.ts'
import { InitError } from './init-error.ts'

/** The keys and indexes that lead to a value. */
export type Path = readonly (string | number)[]

/** An alias may contain itself, so the depth of a value needs a limit. */
const MAX_DEPTH = 200

/** A number as it is written, so that neither a long id nor the password 007 loses digits. */
class Digits {
  readonly text: string
  readonly value: number

  constructor(text: string, value: number) {
    this.text = text
    this.value = value
  }

  toString(): string {
    return this.text
  }
}

/** The content of a YAML file, with the line of each value. Its methods throw `InitError`. */
export class YamlFile {
  readonly #name: string
  readonly #lines = new LineCounter()
  readonly #document: ReturnType<typeof parseDocument>

  constructor(name: string, text: string) {
    this.#name = name
    const options = { lineCounter: this.#lines, prettyErrors: false, merge: true }
    this.#document = parseDocument(text.replace(/\r\n?/g, '\n'), options)
    const [fault] = [...this.#document.errors, ...this.#document.warnings]
    if (fault !== undefined) {
      const reason = fault.code === 'MULTIPLE_DOCS' ? 'a second document begins' : fault.message
      this.#refuseAt(fault.pos[0], reason)
    }
    visit(this.#document, {
      Alias: (_, node) => {
        if (node.resolve(this.#document) !== undefined) return
        this.#refuseAt(node.range?.[0] ?? 0, `no anchor before *${node.source} has that name`)
      },
      Scalar: (role, node) => {
        const { value, source = '' } = node
        if (role === 'key' && typeof value !== 'symbol') node.value = source
        else if (typeof value === 'number') node.value = new Digits(source, value)
      },
    })
  }

  /**
   * Returns the content if it is of this kind. A number or a boolean counts as text where text is
   * asked for. A value of the kind `ANYTHING` becomes text: a string as it is, all else as JSON.
   */
  checked(kind: Kind): unknown {
    return this.#checked(this.#document.toJS({ mapAsMap: true }), kind, [], 'the file')
  }

  /** Returns the line of a value, or of the nearest value around it. */
  lineOf(path: Path): number {
    let node: unknown = this.#document.contents
    let offset = 0
    for (const step of path) {
      if (isAlias(node)) node = node.resolve(this.#document)
      const pair = isMap(node)
        ? node.items.find(({ key }) => isScalar(key) && key.value === step)
        : undefined
      node = isSeq(node) ? node.items[Number(step)] : pair?.value
      const start = pair?.key ?? node
      if (isNode(start)) offset = start.range?.[0] ?? offset
    }
    return this.#lines.linePos(offset).line
  }

  placeOf(path: Path): string {
    return `${this.#name} line ${this.lineOf(path)}`
  }

  refuse(path: Path, reason: string): never {
    throw new InitError(`${this.placeOf(path)}: ${reason}`)
  }

  #refuseAt(offset: number, reason: string): never {
    throw new InitError(`${this.#name} line ${this.#lines.linePos(offset).line}: ${reason}`)
  }

  #checked(given: unknown, kind: Kind, path: Path, name: string): unknown {
    if (given === null) this.refuse(path, `${name} is empty`)
    const isScalarValue = !(given instanceof Map || Array.isArray(given))
    if (kind.accepts === ANYTHING.accepts) {
      return isScalarValue ? String(given) : this.#jsonOf(given, path)
    }
    const forms = isScalarValue
      ? [String(given), given instanceof Digits ? given.value : given]
      : [given instanceof Map ? {} : given]
    const value = forms.find(kind.accepts)
    if (value === undefined) this.refuse(path, `${name} must be ${kind.is}`)
    if (given instanceof Map) return this.#checkedMap(given, kind, path, name)
    const { items } = kind
    if (!Array.isArray(value) || items === undefined) return value
    return value.map((item, at) => this.#checked(item, items, [...path, at], `an item of ${name}`))
  }

  #checkedMap(given: Map<unknown, unknown>, kind: Kind, path: Path, name: string): object {
    const { fields = {}, items } = kind
    const names = Object.keys(fields)
    const entries = [...given].flatMap(([written, value]) => {
      const key = String(written)
      const own = Object.hasOwn(fields, key) ? fields[key] : items
      if (own === undefined) {
        const hint = didYouMean(key, names, `; ${name} takes ${names.join(', ')}`)
        this.refuse([...path, key], `unknown key ${key}${hint}`)
      }
      // A key without a value is an empty list, as when all its items are commented out.
      if (value === null && own.accepts([]) && own.items !== undefined) return []
      return [[key, this.#checked(value, own, [...path, key], key)]]
    })
    const missing = names.find((key) => fields[key]?.isRequired && !given.has(key))
    if (missing !== undefined) this.refuse(path, `${name} needs the key ${missing}`)
    return Object.fromEntries(entries)
  }

  #jsonOf(value: unknown, path: Path): string {
    if (path.length > MAX_DEPTH) this.refuse(path, `a value has more than ${MAX_DEPTH} levels`)
    if (value instanceof Digits) {
      if (isJson(value.text)) return value.text
      this.refuse(path, `${value} is no number of JSON; put it in quotes if it is text`)
    }
    if (Array.isArray(value)) {
      return `[${value.map((item, at) => this.#jsonOf(item, [...path, at]))}]`
    }
    if (!(value instanceof Map)) return JSON.stringify(value)
    const members = [...value].map(([key, item]) => {
      if (typeof key !== 'string') this.refuse(path, 'a key must be a string')
      return `${JSON.stringify(key)}:${this.#jsonOf(item, [...path, key])}`
    })
    return `{${members}}`
  }
}
