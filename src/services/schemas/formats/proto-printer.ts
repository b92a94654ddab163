import { InvalidSchema } from './format.ts'
import {
  byNumber,
  type Container,
  camelCase,
  compareNames,
  type Element,
  type Enum,
  type Field,
  fieldsIn,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  MAX_WRITTEN,
  type Message,
  type MethodType,
  mapOf,
  messagesIn,
  type Option,
  type OptionValue,
  type ProtoFile,
  type Range,
  SCALARS,
  type Service,
} from './proto-file.ts'
import { stringLiteral, textOf } from './proto-literals.ts'
import { byName, defaultOf } from './proto-options.ts'

/**
 * - `readable`: for clients that read only text.
 * - `normalized`: as Confluent's `normalize`, with imports, fields and values in order.
 * - `key`: only to be compared, also for a file that was compiled without its references.
 */
export type Form = 'readable' | 'normalized' | 'key'

/**
 * Returns the text of a compiled file in the layout of Confluent's registry, with full names and
 * without comments. Messages keep their order, since records name them by it. Throws
 * `InvalidSchema` if the text would be too long.
 */
export function printProto(file: ProtoFile, form: Form): string {
  return new Printer(file, form).file()
}

class Printer {
  readonly #file: ProtoFile
  readonly #form: Form
  /** The entries that are written as `map<…>`. */
  readonly #maps: ReadonlySet<Message | Enum | undefined>
  readonly #parts: string[] = []
  #length = 0
  #depth = 0

  constructor(file: ProtoFile, form: Form) {
    this.#file = file
    this.#form = form
    const mayRenumber = form === 'normalized' || (form === 'key' && file.text === undefined)
    this.#maps = foldedEntries(file, mayRenumber)
  }

  file(): string {
    const file = this.#file
    const { syntax, packageName } = file
    const keyword = syntax.startsWith('proto') ? 'syntax' : 'edition'
    const isImplied = syntax === 'proto2' && this.#form === 'normalized'
    if (!isImplied) this.#line(`${keyword} = ${literal(syntax)};`)
    if (packageName !== '') this.#line(`package ${packageName};`)
    this.#section(this.#imports(), (line) => this.#line(line))
    this.#optionSection(file)
    this.#types(file)
    this.#extensions(file)
    this.#section(file.services, (each) => this.#service(each))
    return this.#parts.join('') || '\n'
  }

  #imports(): readonly string[] {
    return ([undefined, 'public', 'weak', 'option'] as const).flatMap((kind) => {
      const paths = this.#file.imports.filter(({ modifier }) => modifier === kind)
      const unique = [...new Set(paths.map(({ path }) => path))]
      if (this.#form === 'normalized') unique.sort()
      return unique.map((path) => `import ${kind ? `${kind} ` : ''}${literal(path)};`)
    })
  }

  #types({ messages, enums }: Container): void {
    const declared = messages.filter((each) => !each.isImplicit && !this.#maps.has(each))
    this.#section([...declared, ...enums], (type) => {
      const head = `${type.visibility ? `${type.visibility} ` : ''}${type.kind} ${type.name}`
      this.#start(head)
      this.#block(() => (type.kind === 'message' ? this.#message(type) : this.#enum(type)))
    })
  }

  #message(message: Message): void {
    this.#reserved(message, MAX_FIELD_NUMBER)
    this.#optionSection(message)
    const fields = this.#inOrder(message.fields, byNumber)
    const oneofs = Map.groupBy(fields, ({ oneof }) => oneof)
    this.#section(oneofs.get(undefined) ?? [], (each) => this.#field(each))
    this.#section(
      [...oneofs].flatMap(([oneof, members]) => (oneof ? [{ oneof, members }] : [])),
      ({ oneof, members }) => {
        this.#start(`oneof ${oneof.name}`)
        this.#block(() => {
          this.#optionSection(oneof)
          this.#section(members, (each) => this.#field(each))
        })
      },
    )
    this.#section(this.#inOrder(message.extensionRanges, byStart), (range) => {
      this.#start(`extensions ${rangeText(range, MAX_FIELD_NUMBER)}`)
      this.#optionList(this.#optionsOf(range))
      this.#write(';\n')
    })
    this.#extensions(message)
    this.#types(message)
  }

  #reserved({ reservedRanges, reservedNames }: Message | Enum, max: number): void {
    const ranges = this.#inOrder(reservedRanges, byStart).map((range) => rangeText(range, max))
    const isEdition = !this.#file.syntax.startsWith('proto')
    const names = this.#inOrder(reservedNames, compareNames).map((name) =>
      isEdition && /^[A-Za-z_]\w*$/.test(name) ? name : literal(name),
    )
    this.#section(ranges.concat(names), (each) => this.#line(`reserved ${each};`))
  }

  #extensions({ extensions }: Container): void {
    const byExtendee = Map.groupBy(extensions, ({ extendee, extendeeName = '' }) =>
      this.#nameOf({ type: extendee, typeName: extendeeName }),
    )
    this.#section([...byExtendee], ([name, fields]) => {
      this.#start(`extend ${name}`)
      this.#block(() => this.#section(this.#inOrder(fields, byNumber), (each) => this.#field(each)))
    })
  }

  #field(field: Field): void {
    const { name, number, label, type, jsonName } = field
    const map = this.#maps.has(type) ? mapOf(field) : undefined
    const group = field.isGroup && type?.kind === 'message' ? type : undefined
    const prefix = label === undefined ? '' : `${label} `
    if (map) this.#start(`map<${this.#nameOf(map.key)}, ${this.#nameOf(map.value)}> ${name}`)
    else this.#start(prefix + (group ? `group ${group.name}` : `${this.#nameOf(field)} ${name}`))
    this.#write(` = ${number}`)
    const options = this.#optionsOf(field).slice()
    const value = defaultOf(field)
    if (value !== undefined) options.push({ name: 'default', value })
    // A default JSON name is omitted: some descriptors have one for every field, and others not.
    if (jsonName !== undefined && jsonName !== camelCase(name)) {
      options.push({ name: 'json_name', value: { kind: 'string', bytes: Buffer.from(jsonName) } })
    }
    this.#optionList(options.sort(byName))
    if (group) this.#block(() => this.#message(group))
    else this.#write(';\n')
  }

  #enum(type: Enum): void {
    this.#reserved(type, MAX_ENUM_NUMBER)
    const options = this.#optionsOf(type)
    const hasReserved = type.reservedRanges.length + type.reservedNames.length > 0
    if (!hasReserved && options.length + type.values.length > 0) this.#write('\n')
    for (const option of options) this.#optionLine(option)
    // Zero stays before negative numbers: protoc requires that in proto3 and in maps.
    const rank = (number: number) => (number === 0 ? -(2 ** 32) : number)
    const values = this.#inOrder(
      type.values,
      (left, right) =>
        rank(left.number) - rank(right.number) || compareNames(left.name, right.name),
    )
    for (const value of values) {
      this.#start(`${value.name} = ${value.number}`)
      this.#optionList(this.#optionsOf(value))
      this.#write(';\n')
    }
  }

  #service(service: Service): void {
    const typeOf = (type: MethodType) => `(${type.isStream ? 'stream ' : ''}${this.#nameOf(type)})`
    this.#start(`service ${service.name}`)
    this.#block(() => {
      this.#optionSection(service)
      this.#section(service.methods, (method) => {
        this.#start(`rpc ${method.name} ${typeOf(method.input)} returns ${typeOf(method.output)}`)
        if (this.#optionsOf(method).length === 0) this.#write(';\n')
        else this.#block(() => this.#optionSection(method), ';\n')
      })
    })
  }

  #optionsOf({ options, encodedOptions }: Element): readonly Option[] {
    if (this.#form !== 'key' || encodedOptions === undefined) return options
    const text = textOf(encodedOptions, 'hex')
    return [...options, { name: '?', value: { kind: 'word', text } }]
  }

  #optionSection(element: Element): void {
    this.#section(this.#optionsOf(element), (each) => this.#optionLine(each))
  }

  #optionLine(option: Option): void {
    this.#start('option ')
    this.#option(option)
    this.#write(';\n')
  }

  #optionList(options: readonly Option[]): void {
    const [first] = options
    if (first === undefined) return
    this.#write(' ')
    if (options.length > 1) this.#list('[]', options, (each) => this.#option(each))
    else {
      this.#write('[')
      this.#option(first)
      this.#write(']')
    }
  }

  #option({ name, value }: Option): void {
    this.#write(`${name.startsWith('[') ? `(${name.slice(1, -1)})` : name} = `)
    this.#value(value)
  }

  #value(value: OptionValue): void {
    if (value.kind === 'word') this.#write(value.text)
    else if (value.kind === 'string') this.#write(stringLiteral(value.bytes))
    else this.#messageValue(value.fields)
  }

  #messageValue(fields: readonly Option[]): void {
    this.#list('{}', [...Map.groupBy(fields, ({ name }) => name)], ([name, items]) => {
      this.#write(`${name}: `)
      const [first] = items
      if (first !== undefined && items.length === 1) this.#value(first.value)
      else this.#list('[]', items, (each) => this.#value(each.value))
    })
  }

  #list<Item>(brackets: string, items: readonly Item[], print: (item: Item) => void): void {
    this.#write(`${brackets.charAt(0)}\n`)
    this.#depth++
    for (const [index, item] of items.entries()) {
      this.#start('')
      print(item)
      this.#write(index < items.length - 1 ? ',\n' : '\n')
    }
    this.#depth--
    this.#start(brackets.charAt(1))
  }

  #nameOf({ type, typeName }: Omit<MethodType, 'isStream'>): string {
    if (type !== undefined) return `.${type.fullName}`
    const isImported = this.#form === 'key' && !SCALARS.has(typeName)
    return isImported ? importedName(typeName, this.#file.packageName) : typeName
  }

  #inOrder<Item>(
    items: readonly Item[],
    order: (left: Item, right: Item) => number,
  ): readonly Item[] {
    return this.#form === 'normalized' ? items.toSorted(order) : items
  }

  /** Begins a new line, or leaves one empty, unless there is nothing to print. */
  #section<Item>(items: readonly Item[], print: (item: Item) => void): void {
    // Confluent's registry indents empty lines like the block that they are in.
    const indent = this.#parts.at(-1)?.endsWith('\n') ? Math.max(0, this.#depth - 1) : 0
    if (items.length > 0) this.#write(`${'  '.repeat(indent)}\n`)
    for (const item of items) print(item)
  }

  #block(print: () => void, end = '\n'): void {
    this.#write(' {')
    const before = this.#length
    this.#depth++
    print()
    this.#depth--
    if (this.#length > before) this.#start('')
    this.#write(`}${end}`)
  }

  #line(text: string): void {
    this.#start(`${text}\n`)
  }

  #start(text: string): void {
    this.#write('  '.repeat(this.#depth) + text)
  }

  #write(text: string): void {
    this.#length += text.length
    if (this.#length > MAX_WRITTEN) {
      throw new InvalidSchema(`it takes more than ${MAX_WRITTEN} characters with full names`)
    }
    this.#parts.push(text)
  }
}

/**
 * Returns the map entry types to print as `map<…>`. Message indexes count a spelled-out entry type
 * but not a map, so an entry before another message stays spelled out unless `mayRenumber`.
 */
function foldedEntries(file: ProtoFile, mayRenumber: boolean): ReadonlySet<Message> {
  const uses = Map.groupBy(fieldsIn(file), ({ type }) => type)
  const folded = new Set<Message>()
  for (const message of messagesIn(file)) {
    const own = new Set(message.fields.filter(isPlainMap).map(({ type }) => type))
    let isFollowed = false
    for (const entry of message.messages.toReversed()) {
      const isMap = own.has(entry) && uses.get(entry)?.length === 1
      if (entry.isImplicit ? entry.isMapEntry : isMap && (mayRenumber || !isFollowed))
        folded.add(entry)
      else if (!entry.isImplicit) isFollowed = true
    }
  }
  return folded
}

function isPlainMap(field: Field): boolean {
  const { type } = field
  const map = mapOf(field)
  if (map === undefined || type?.kind !== 'message') return false
  const hasMore = type.fields.length + type.messages.length + type.enums.length > 2
  return !hasMore && map.key.number === 1 && map.value.number === 2
}

/**
 * One spelling for a type of another file, where a descriptor has `.shop.Money` and a text of the
 * package `shop` has `Money` or `shop.Money`.
 */
function importedName(name: string, packageName: string): string {
  if (packageName === '') return name.replace(/^\./, '')
  // Names of types begin with a capital, and those of packages do not.
  const bare = name.replace(/^\.(?=[a-z])/, '')
  const rest = bare.startsWith(`${packageName}.`) ? bare.slice(packageName.length + 1) : ''
  return /^[A-Z]/.test(rest) ? rest : bare
}

function rangeText({ from, to }: Range, max: number): string {
  return from === to ? String(from) : `${from} to ${to === max ? 'max' : to}`
}

function literal(text: string): string {
  return stringLiteral(Buffer.from(text))
}

function byStart(left: Range, right: Range): number {
  return left.from - right.from
}
