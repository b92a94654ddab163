import {
  type Field,
  type FieldType,
  intersect,
  isEmpty,
  type Message,
  type Primitive,
  type Range,
} from './definitions.ts'
import {
  absence,
  bodyVersions,
  condition,
  defaultExpression,
  fixedRun,
  fixedWidth,
  hasCompactLength,
  isNullable,
  primitiveOf,
} from './fields.ts'
import type { Output } from './output.ts'
import { mayBeLeftOut } from './types.ts'

export function emitWriter(out: Output, message: Message): void {
  new WriterEmitter(out, message).emit()
}

interface Scope {
  /** Versions that can occur here. */
  readonly context: Range
  /** Expression for the struct whose fields are written. */
  readonly owner: string
  readonly depth: number
}

class WriterEmitter {
  readonly #out: Output
  readonly #message: Message

  constructor(out: Output, message: Message) {
    this.#out = out
    this.#message = message
  }

  emit(): void {
    const out = this.#out
    const { name, root, validVersions } = this.#message
    const parameters = `writer: Writer, message: ${name}Draft, version: number`
    out.block(`export function write${name}(${parameters}): void`, () => {
      out.line(`if (!(version >= ${validVersions.first} && version <= ${validVersions.last})) {`)
      out.line(`  inexpressible('${name}', version)`)
      out.line('}')
      this.#structFields(root.fields, { context: validVersions, owner: 'message', depth: 0 })
    })
    out.line('')
  }

  #structFields(fields: readonly Field[], scope: Scope): void {
    let index = 0
    while (index < fields.length) {
      const field = fields[index]!
      const run = fixedRun(fields, index, scope.context)
      if (run.length > 1) this.#bodyFields(run, scope, () => this.#writeFixedRun(run, scope))
      else if (!isEmpty(intersect(field.taggedVersions, scope.context))) {
        this.#refuseOutside(field, field.taggedVersions, scope)
      } else {
        const context = intersect(bodyVersions(field), scope.context)
        this.#bodyFields([field], scope, () => this.#writeField(field, { ...scope, context }))
      }
      index += Math.max(run.length, 1)
    }
    this.#taggedSection(fields, scope)
  }

  /** Writes consecutive fixed-width fields with a single reservation. */
  #writeFixedRun(run: readonly Field[], scope: Scope): void {
    const out = this.#out
    const width = run.reduce((sum, field) => sum + fixedWidth(field.type)!, 0)
    out.block('', () => {
      out.line(`const at = writer.reserve(${width})`)
      out.line('const target = writer.target')
      let offset = 0
      for (const field of run) {
        const primitive = primitiveOf(field.type)
        const put = `put${primitive.charAt(0).toUpperCase()}${primitive.slice(1)}`
        const at = offset === 0 ? 'at' : `at + ${offset}`
        out.line(`${put}(target, ${at}, ${this.#valueOf(field, scope.owner)})`)
        offset += fixedWidth(field.type)!
      }
    })
  }

  /** Writes fields that are in the body in the same versions. */
  #bodyFields(fields: readonly Field[], scope: Scope, write: () => void): void {
    const versions = bodyVersions(fields[0]!)
    const here = condition(versions, scope.context)
    if (here === true) write()
    else if (here !== false) this.#out.block(`if (${here})`, write)
    for (const field of fields) this.#refuseOutside(field, versions, scope)
  }

  /**
   * Throws if the field has a value that the version cannot represent. Requests and stored records
   * must not lose it silently, unless the definition allows that. Responses omit it, because a
   * client of that version does not know the field.
   */
  #refuseOutside(field: Field, versions: Range, scope: Scope): void {
    const here = condition(versions, scope.context)
    if (here === true || field.ignorable || this.#message.role === 'response') return
    const differs = differsFromDefault(field, scope.owner)
    const test = here === false ? differs : `!(${here}) && (${differs})`
    this.#out.line(`if (${test}) inexpressible('${this.#path(field)}', version)`)
  }

  #path(field: Field): string {
    return `${this.#message.name}.${field.name}`
  }

  #writeField(field: Field, scope: Scope): void {
    const out = this.#out
    const value = this.#valueOf(field, scope.owner)
    if (fixedWidth(field.type) !== undefined || isPrimitive(field.type, 'uuid')) {
      out.line(`writer.${primitiveOf(field.type)}(${value})`)
      return
    }
    out.block('', () => {
      const variable = `value${scope.depth}`
      out.line(`const ${variable} = ${value}`)
      this.#writeValue(field, variable, scope)
    })
  }

  /** Returns an expression for the value of the field, or for its default if the draft omits it. */
  #valueOf(field: Field, owner: string): string {
    const value = `${owner}.${field.name}`
    if (!mayBeLeftOut(field, this.#message)) return value
    if (field.type.kind === 'struct' && !isNullable(field)) return `${value}!`
    const missing = defaultExpression(field)
    if (!isNullable(field) || missing === 'null') return `${value} ?? ${missing}`
    return `${value} === undefined ? ${missing} : ${value}`
  }

  #writeValue(field: Field, value: string, scope: Scope): void {
    const out = this.#out
    const nullable = condition(field.nullableVersions, scope.context)
    if (isNullable(field) && nullable !== true) {
      const test = nullable === false ? '' : ` && !(${nullable})`
      out.line(`if (${value} === null${test}) inexpressible('${this.#path(field)}', version)`)
    }
    const { type } = field
    if (type.kind === 'array') this.#writeArray(field, type.element, value, scope)
    else if (type.kind === 'struct') this.#writeStruct(field, type.struct.fields, value, scope)
    else {
      const orNull = nullable === false ? '' : 'Nullable'
      this.#oneOf(field, scope, `${orNull}${this.#methodOf(type.primitive)}`, value)
    }
  }

  #methodOf(primitive: Primitive): string {
    if (primitive === 'string') return 'String'
    if (primitive === 'records' && this.#message.role === 'response') return 'RecordChunks'
    if (primitive === 'bytes' || primitive === 'records') return 'Bytes'
    throw new Error(`${primitive} is not written by length`)
  }

  /** Calls `writer.string` or `writer.compactString`, for example, depending on the version. */
  #oneOf(field: Field, scope: Scope, method: string, value: string): void {
    this.#byVersion(hasCompactLength(field, this.#message, scope.context), method, value)
  }

  #byVersion(flexible: string | boolean, method: string, value: string): void {
    const out = this.#out
    const plain = method.charAt(0).toLowerCase() + method.slice(1)
    if (flexible === true) out.line(`writer.compact${method}(${value})`)
    else if (flexible === false) out.line(`writer.${plain}(${value})`)
    else {
      out.line(`if (${flexible}) writer.compact${method}(${value})`)
      out.line(`else writer.${plain}(${value})`)
    }
  }

  #writeArray(field: Field, element: FieldType, value: string, scope: Scope): void {
    const out = this.#out
    const write = () => {
      this.#oneOf(field, scope, 'ArrayLength', `${value}.length`)
      const item = `item${scope.depth}`
      out.block(`for (const ${item} of ${value})`, () => {
        if (field.shared) {
          out.line(`if (writer.kept(${item}, version)) continue`)
          out.line('const from = writer.position')
        }
        this.#writeElement(element, item, scope)
        if (field.shared) out.line(`writer.keep(${item}, version, from)`)
      })
    }
    const writeList = field.recurring
      ? () => this.#writeRecurring(field, element, value, scope)
      : write
    const whenNull = () => this.#oneOf(field, scope, 'ArrayLength', '-1')
    if (condition(field.nullableVersions, scope.context) === false) writeList()
    else out.either(`${value} === null`, whenNull, writeList)
  }

  /** Generates code that copies the earlier encoding of a recurring list, or of its elements. */
  #writeRecurring(field: Field, element: FieldType, value: string, scope: Scope): void {
    const out = this.#out
    const item = `item${scope.depth}`
    out.block(`if (!writer.again(${value}))`, () => {
      out.line('const from = writer.position')
      this.#oneOf(field, scope, 'ArrayLength', `${value}.length`)
      out.line(`let next = writer.againFrom(${value}, 0)`)
      out.block(`while (next < ${value}.length)`, () => {
        out.line(`const ${item} = ${value}[next]!`)
        out.line('const itemFrom = writer.position')
        this.#writeElement(element, item, scope)
        out.line(`writer.mayRecur(${item}, itemFrom)`)
        out.line(`next = writer.againFrom(${value}, next + 1)`)
      })
      out.line(`writer.mayRecur(${value}, from)`)
    })
  }

  #writeElement(element: FieldType, item: string, scope: Scope): void {
    if (element.kind === 'struct') {
      const inner = { context: scope.context, owner: item, depth: scope.depth + 1 }
      this.#structFields(element.struct.fields, inner)
      return
    }
    const primitive = primitiveOf(element)
    const flexible = condition(this.#message.flexibleVersions, scope.context)
    if (primitive !== 'string') this.#out.line(`writer.${primitive}(${item})`)
    else this.#byVersion(flexible, 'String', item)
  }

  #writeStruct(field: Field, fields: readonly Field[], value: string, scope: Scope): void {
    const out = this.#out
    const inner = { context: scope.context, owner: value, depth: scope.depth + 1 }
    if (!isNullable(field)) {
      this.#structFields(fields, inner)
      return
    }
    const whenNull = () => out.line(`writer.int8(${absence(field, scope.context)})`)
    out.either(`${value} === null`, whenNull, () => {
      out.line('writer.int8(1)')
      this.#structFields(fields, inner)
    })
  }

  #taggedSection(fields: readonly Field[], scope: Scope): void {
    const out = this.#out
    const flexible = condition(this.#message.flexibleVersions, scope.context)
    if (flexible === false) return
    const context = intersect(this.#message.flexibleVersions, scope.context)
    const tagged = fields
      .filter((field) => !isEmpty(intersect(field.taggedVersions, context)))
      .sort((left, right) => left.tag! - right.tag!)
    const write = () => {
      if (tagged.length === 0) out.line('writer.uvarint(0)')
      else this.#writeTags(tagged, { ...scope, context })
    }
    if (flexible === true) out.block('', write)
    else out.block(`if (${flexible})`, write)
  }

  #writeTags(tagged: readonly Field[], scope: Scope): void {
    const out = this.#out
    for (const field of tagged) {
      const here = condition(field.taggedVersions, scope.context)
      const differs = differsFromDefault(field, scope.owner)
      const test = here === true ? differs : `${here} && (${differs})`
      out.line(`const has${field.definedName} = ${test}`)
    }
    const count = tagged.map((field) => `(has${field.definedName} ? 1 : 0)`).join(' + ')
    out.line(`writer.uvarint(${count})`)
    for (const field of tagged) {
      out.block(`if (has${field.definedName})`, () => {
        out.line(`const mark = writer.beginTag(${field.tag})`)
        const context = intersect(field.taggedVersions, scope.context)
        this.#writeField(field, { ...scope, context })
        out.line('writer.endTag(mark)')
      })
    }
  }
}

/** Returns an expression that tests whether the value in a draft differs from the default. */
function differsFromDefault(field: Field, owner: string): string {
  const value = `${owner}.${field.name}`
  const missing = defaultExpression(field)
  if (missing === 'null') return `(${value} ?? null) !== null`
  const { type } = field
  if (type.kind === 'array') {
    const list = isNullable(field)
      ? `(${value} === null || ${value}.length !== 0)`
      : `${value}.length !== 0`
    return `${value} !== undefined && ${list}`
  }
  if (type.kind === 'struct') {
    const members = type.struct.fields.map((member) => differsFromDefault(member, value))
    const differs = (isNullable(field) ? [`${value} === null`, ...members] : members).join(' || ')
    return `${value} !== undefined && (${differs})`
  }
  if (isNullable(field)) return `${value} !== undefined && ${value} !== ${missing}`
  return `(${value} ?? ${missing}) !== ${missing}`
}

function isPrimitive(type: FieldType, primitive: Primitive): boolean {
  return type.kind === 'primitive' && type.primitive === primitive
}
