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
  leastBytes,
  primitiveOf,
} from './fields.ts'
import type { Output } from './output.ts'
import { typeOf } from './types.ts'

/**
 * Local variables of the generated functions. A field with such a name gets a different variable.
 */
const ownNames = new Set([
  'bytes',
  'start',
  'end',
  'version',
  'position',
  'budget',
  'textBytes',
  'longNames',
  'length',
  'count',
  'index',
  'long',
  'tag',
  'tags',
  'lastTag',
  'presence',
])

/** These string fields are never map keys and are often long, so `MAX_LONG_NAMES` exempts them. */
const valueFields = new Set(['value', 'committedMetadata'])

export function localName(field: Field): string {
  return ownNames.has(field.name) ? `${field.name}Value` : field.name
}

/**
 * Generates a reader: one straight-line function with fields in wire order, arrays as inline loops,
 * and the position in a local variable.
 */
export function emitReader(out: Output, message: Message): void {
  new ReaderEmitter(out, message).emit()
}

interface Scope {
  /** Versions that can occur here. */
  readonly context: Range
  /** Expression for the exclusive end of the readable bytes. */
  readonly end: string
  readonly depth: number
  /** In a list item with lists, the variable that sums the bytes of its and its parents' names. */
  readonly nameBytes?: string | undefined
}

class ReaderEmitter {
  readonly #out: Output
  readonly #message: Message

  constructor(out: Output, message: Message) {
    this.#out = out
    this.#message = message
  }

  emit(): void {
    const out = this.#out
    const { name, role, root, validVersions } = this.#message
    const parameters = 'bytes: Buffer, start: number, end: number, version: number'
    out.block(`export function read${name}(${parameters}): ${name}`, () => {
      out.line(`if (!(version >= ${validVersions.first} && version <= ${validVersions.last})) {`)
      out.line(`  unknownVersion('${name}', version)`)
      out.line('}')
      const limit = role === 'request' ? 'MAX_REQUEST_ELEMENTS' : 'MAX_ELEMENTS'
      if (hasArray(root.fields)) out.line(`let budget = ${limit}`)
      if (isFromClient(this.#message) && hasString(root.fields)) {
        out.line('let textBytes = 0')
        out.line('let longNames = 0')
      }
      out.line('let position = start')
      const scope: Scope = { context: validVersions, end: 'end', depth: 0 }
      this.#structFields(root.fields, scope)
      const members = root.fields.map(memberOf)
      if (role === 'header') members.push('bodyStart: position')
      out.line(`return { ${members.join(', ')} }`)
    })
    out.line('')
  }

  /** Reads all fields of a struct into local variables. */
  #structFields(fields: readonly Field[], scope: Scope): void {
    let index = 0
    while (index < fields.length) {
      const run = fixedRun(fields, index, scope.context)
      if (run.length > 0) this.#readFixedRun(run, scope)
      else this.#readField(fields[index]!, scope)
      index += Math.max(run.length, 1)
    }
    this.#taggedSection(fields, scope)
  }

  #readFixedRun(run: readonly Field[], scope: Scope): void {
    const out = this.#out
    const here = condition(bodyVersions(run[0]!), scope.context)
    const width = run.reduce((sum, field) => sum + fixedWidth(field.type)!, 0)
    const read = (declare: string) => {
      out.line(`if (${scope.end} - position < ${width}) truncated()`)
      let offset = 0
      for (const field of run) {
        const value = fixedValue(primitiveOf(field.type), offset)
        out.line(`${declare}${localName(field)} = ${value}`)
        offset += fixedWidth(field.type)!
      }
      out.line(`position += ${width}`)
    }
    if (here === true) {
      read('const ')
      return
    }
    for (const field of run) out.line(`let ${localName(field)} = ${defaultExpression(field)}`)
    out.block(`if (${here})`, () => read(''))
  }

  #readField(field: Field, scope: Scope): void {
    const out = this.#out
    const here = condition(bodyVersions(field), scope.context)
    const type = typeOf(field, this.#message, false)
    if (here === true) {
      out.line(`let ${localName(field)}: ${type}`)
      out.block('', () => this.#readValue(field, scope))
      return
    }
    out.line(`let ${localName(field)}: ${type} = ${defaultExpression(field)}`)
    if (here === false) return
    const context = intersect(bodyVersions(field), scope.context)
    out.block(`if (${here})`, () => this.#readValue(field, { ...scope, context }))
  }

  #readValue(field: Field, scope: Scope): void {
    const { type } = field
    if (type.kind === 'array') this.#readArray(field, type.element, scope)
    else if (type.kind === 'struct') this.#readStruct(field, type.struct.fields, scope)
    else this.#readPrimitive(field, type.primitive, scope)
  }

  #readPrimitive(field: Field, primitive: Primitive, scope: Scope): void {
    const view = 'bytes.subarray(position, position + length)'
    switch (primitive) {
      case 'string':
        this.#readSized(field, scope, 2, 'text(bytes, position, length)')
        break
      case 'bytes':
        this.#readSized(field, scope, 4, view)
        break
      case 'records':
        this.#readSized(field, scope, 4, this.#message.role === 'response' ? `[${view}]` : view)
        break
      default: {
        const width = primitive === 'uuid' ? 16 : fixedWidth(field.type)!
        const value = primitive === 'uuid' ? 'uuidText(bytes, position)' : fixedValue(primitive, 0)
        this.#need(width, scope)
        this.#out.line(`${localName(field)} = ${value}`)
        this.#out.line(`position += ${width}`)
      }
    }
  }

  #need(width: number, scope: Scope): void {
    this.#out.line(`if (${scope.end} - position < ${width}) truncated()`)
  }

  /**
   * Reads a length into `variable`: an unsigned varint minus one in flexible versions, otherwise a
   * plain integer.
   */
  #readLength(field: Field, scope: Scope, variable: string, plainWidth: 2 | 4): void {
    const out = this.#out
    const flexible = hasCompactLength(field, this.#message, scope.context)
    const plain = () => {
      this.#need(plainWidth, scope)
      out.line(`${variable} = ${fixedValue(plainWidth === 2 ? 'int16' : 'int32', 0)}`)
      out.line(`position += ${plainWidth}`)
    }
    const compact = () => {
      this.#readUvarint(variable, scope)
      out.line(`${variable} -= 1`)
    }
    out.line(`let ${variable}: number`)
    if (flexible === true) compact()
    else if (flexible === false) plain()
    else out.either(flexible, compact, plain)
  }

  #readUvarint(variable: string, scope: Scope): void {
    const out = this.#out
    this.#need(1, scope)
    out.line(`${variable} = bytes[position++]!`)
    out.block(`if (${variable} > 127)`, () => {
      out.line(`const long = longUvarint(bytes, position - 1, ${scope.end})`)
      out.line('position += (long % 8) - 1')
      out.line(`${variable} = Math.floor(long / 8)`)
    })
  }

  /**
   * Generates a branch for a null value, which a negative length encodes, and calls `whenPresent`
   * for any other.
   */
  #nullOr(field: Field, scope: Scope, length: string, whenPresent: () => void): void {
    const out = this.#out
    const nullable = condition(field.nullableVersions, scope.context)
    const path = `'${this.#message.name}.${field.name}'`
    if (nullable === false) {
      out.line(`if (${length} < 0) notNullable(${path})`)
      whenPresent()
      return
    }
    const refused = nullable === true ? `${length} !== -1` : `${length} !== -1 || !(${nullable})`
    const whenNull = () => {
      out.line(`if (${refused}) notNullable(${path})`)
      out.line(`${localName(field)} = null`)
    }
    out.either(`${length} < 0`, whenNull, whenPresent)
  }

  #readSized(field: Field, scope: Scope, plainWidth: 2 | 4, value: string): void {
    this.#readLength(field, scope, 'length', plainWidth)
    this.#nullOr(field, scope, 'length', () => {
      this.#out.line(`if (length > ${scope.end} - position) truncated()`)
      if (isFromClient(this.#message) && hasString([field])) this.#countString(field, scope)
      this.#out.line(`${localName(field)} = ${value}`)
      this.#out.line('position += length')
    })
  }

  #countString({ name }: Field, scope: Scope): void {
    this.#countText('length', '1', !valueFields.has(name))
    if (scope.nameBytes !== undefined) this.#out.line(`${scope.nameBytes} += length`)
  }

  #countText(bytes: string, times: string, isName: boolean): void {
    const out = this.#out
    out.line(`if ((textBytes += ${bytes} * ${times}) > MAX_TEXT_BYTES) tooMuchText()`)
    if (!isName) return
    const isTooMany = `${bytes} > LONG_NAME_BYTES && (longNames += ${times}) > MAX_LONG_NAMES`
    out.line(`if (${isTooMany}) tooManyLongNames()`)
  }

  #readArray(field: Field, element: FieldType, scope: Scope): void {
    const out = this.#out
    const name = localName(field)
    this.#readLength(field, scope, 'count', 4)
    this.#nullOr(field, scope, 'count', () => {
      const least = leastBytes(element, scope.context, this.#message.flexibleVersions)
      if (least < 1) throw new Error(`${this.#message.name}.${field.name}: elements may be empty`)
      const size = least === 1 ? 'count' : `count * ${least}`
      out.line(`if (${size} > ${scope.end} - position) tooManyElements()`)
      // When Flink's sink starts, it names all producers of its topic in ListTransactions. A broker
      // keeps a million of them, and they cost far less than other elements.
      out.line(field.name === 'producerIdFilters' ? 'budget -= count >> 5' : 'budget -= count')
      out.line('if (budget < 0) tooManyElements()')
      if (scope.nameBytes !== undefined) this.#countText(scope.nameBytes, 'count', true)
      out.line(`${name} = []`)
      const index = `index${scope.depth}`
      out.block(`for (let ${index} = 0; ${index} < count; ${index}++)`, () => {
        this.#readElement(name, element, { ...scope, depth: scope.depth + 1 })
      })
    })
  }

  #readElement(list: string, element: FieldType, scope: Scope): void {
    const out = this.#out
    if (element.kind === 'struct') {
      const { fields } = element.struct
      const hasNames = scope.nameBytes !== undefined || hasString(fields)
      const isCounted = isFromClient(this.#message) && hasArray(fields) && hasNames
      const nameBytes = isCounted ? `nameBytes${scope.depth}` : undefined
      if (isCounted) out.line(`let ${nameBytes} = ${scope.nameBytes ?? 0}`)
      this.#structFields(fields, { ...scope, nameBytes })
      out.line(`${list}.push({ ${fields.map(memberOf).join(', ')} })`)
      return
    }
    const primitive = primitiveOf(element)
    const type = primitive === 'string' || primitive === 'uuid' ? 'string' : 'number'
    out.line(`let element: ${type}`)
    const inner = { ...scope, nameBytes: undefined }
    this.#readPrimitive(elementField(element, scope.context), primitive, inner)
    out.line(`${list}.push(element)`)
  }

  #readStruct(field: Field, members: readonly Field[], scope: Scope): void {
    const out = this.#out
    const read = () => {
      this.#structFields(members, scope)
      out.line(`${localName(field)} = { ${members.map(memberOf).join(', ')} }`)
    }
    if (!isNullable(field)) {
      read()
      return
    }
    if (condition(field.nullableVersions, scope.context) !== true) {
      throw new Error(`${field.name}: a struct nullable in some versions only`)
    }
    this.#need(1, scope)
    out.line(`const presence = ${fixedValue('int8', 0)}`)
    out.line('position += 1')
    const whenNull = () => out.line(`${localName(field)} = null`)
    out.either(`presence === ${absence(field, scope.context)}`, whenNull, () => {
      out.line(`if (presence !== 1) badPresence('${this.#message.name}.${field.name}')`)
      read()
    })
  }

  #taggedSection(fields: readonly Field[], scope: Scope): void {
    const out = this.#out
    const context = intersect(this.#message.flexibleVersions, scope.context)
    const tagged = fields.filter(
      (field) => !isEmpty(intersect(field.taggedVersions, scope.context)),
    )
    for (const field of tagged) {
      if (!isEmpty(intersect(bodyVersions(field), scope.context))) {
        throw new Error(`${field.name}: in the body and tagged`)
      }
    }
    const flexible = condition(this.#message.flexibleVersions, scope.context)
    if (flexible === false) return
    const read = () => {
      if (tagged.length === 0) {
        this.#need(1, scope)
        out.line(`if (bytes[position] === 0) position++`)
        out.line(`else position = skipTags(bytes, position, ${scope.end})`)
      } else this.#readTags(tagged, { ...scope, context })
    }
    if (flexible === true) out.block('', read)
    else out.block(`if (${flexible})`, read)
  }

  #readTags(tagged: readonly Field[], scope: Scope): void {
    const out = this.#out
    out.line('let tags: number')
    this.#readUvarint('tags', scope)
    out.line('if (tags > MAX_TAGS) tooManyTags()')
    out.line('let lastTag = -1')
    const end = `tagEnd${scope.depth}`
    out.block('for (; tags > 0; tags--)', () => {
      out.line('let tag: number')
      this.#readUvarint('tag', scope)
      out.line('if (tag <= lastTag) tagsOutOfOrder()')
      out.line('lastTag = tag')
      out.line('let length: number')
      this.#readUvarint('length', scope)
      out.line(`if (length > ${scope.end} - position) truncated()`)
      out.line(`const ${end} = position + length`)
      tagged.forEach((field, index) => {
        const here = condition(field.taggedVersions, scope.context)
        const guard = here === true ? '' : ` && ${here}`
        const head = `if (tag === ${field.tag}${guard})`
        out.block(index === 0 ? head : `else ${head}`, () => {
          const context = intersect(field.taggedVersions, scope.context)
          this.#readValue(field, { ...scope, context, end, depth: scope.depth + 1 })
          out.line(`if (position !== ${end}) badTagSize('${this.#message.name}.${field.name}')`)
        })
      })
      out.line(`position = ${end}`)
    })
  }
}

/** Returns a field that stands for an element of a primitive array. */
function elementField(type: FieldType, versions: Range): Field {
  const never = { first: 0, last: -1 }
  return {
    definedName: 'element',
    name: 'element',
    type,
    versions,
    nullableVersions: never,
    taggedVersions: never,
    tag: undefined,
    followsFlexible: true,
    default: undefined,
    ignorable: false,
    recurring: false,
    shared: false,
  }
}

function memberOf(field: Field): string {
  const local = localName(field)
  return local === field.name ? field.name : `${field.name}: ${local}`
}

function hasArray(fields: readonly Field[]): boolean {
  return fields.some(
    ({ type }) => type.kind === 'array' || (type.kind === 'struct' && hasArray(type.struct.fields)),
  )
}

function hasString(fields: readonly { readonly type: FieldType }[]): boolean {
  return fields.some(({ type }) => {
    if (type.kind === 'array') return hasString([{ type: type.element }])
    return type.kind === 'struct' ? hasString(type.struct.fields) : type.primitive === 'string'
  })
}

/** True for requests, and for the subscriptions and assignments that classic consumers embed. */
function isFromClient({ role, name }: Message): boolean {
  return role === 'request' || name.startsWith('ConsumerProtocol')
}

function byteAt(offset: number): string {
  return offset === 0 ? 'bytes[position]!' : `bytes[position + ${offset}]!`
}

function fixedValue(primitive: Primitive, offset: number): string {
  const int32 = (from: number) =>
    `(${byteAt(from)} << 24) | (${byteAt(from + 1)} << 16) | ` +
    `(${byteAt(from + 2)} << 8) | ${byteAt(from + 3)}`
  switch (primitive) {
    case 'bool':
      return `${byteAt(offset)} !== 0`
    case 'int8':
      return `(${byteAt(offset)} << 24) >> 24`
    case 'int16':
      return `((${byteAt(offset)} << 24) >> 16) | ${byteAt(offset + 1)}`
    case 'uint16':
      return `(${byteAt(offset)} << 8) | ${byteAt(offset + 1)}`
    case 'int32':
      return int32(offset)
    case 'uint32':
      return `(${int32(offset)}) >>> 0`
    case 'int64':
      return `(${int32(offset)}) * 4294967296 + ((${int32(offset + 4)}) >>> 0)`
    case 'float64':
      return `bytes.readDoubleBE(${offset === 0 ? 'position' : `position + ${offset}`})`
    default:
      throw new Error(`${primitive} has no fixed width`)
  }
}
