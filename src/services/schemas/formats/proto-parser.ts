import {
  type Container,
  camelCase,
  EDITIONS,
  type Element,
  type Enum,
  emptyMessage,
  type Field,
  type Import,
  type Label,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  type Message,
  type Method,
  type MethodType,
  type Option,
  type ProtoFile,
  quoteForError,
  type Range,
  type Service,
  wordOf,
} from './proto-file.ts'
import { textOf } from './proto-literals.ts'
import { readOption, readOptionList } from './proto-option-parser.ts'
import { Tokenizer } from './proto-tokenizer.ts'

type Place = Pick<Field, 'oneof' | 'extendeeName'>

const LABELS: readonly Label[] = ['optional', 'required', 'repeated']
const IMPORT_MODIFIERS = ['public', 'weak', 'option'] as const
const VISIBILITIES = ['export', 'local'] as const

/**
 * Reads the text of a .proto file: what protoc reads, and what Confluent's parser (Wire) lets pass
 * besides. Names are neither checked nor resolved. `isLenient` adds what protobufjs lets pass,
 * which stored schemas may have. Throws `InvalidSchema`.
 */
export function parseProto(name: string, text: string, isLenient: boolean): ProtoFile {
  return new Parser(text, isLenient).file(name, text)
}

class Parser {
  readonly #tokens: Tokenizer
  readonly #isLenient: boolean
  #syntax = 'proto2'

  constructor(text: string, isLenient: boolean) {
    this.#tokens = new Tokenizer(text, isLenient)
    this.#isLenient = isLenient
  }

  file(name: string, text: string): ProtoFile {
    const tokens = this.#tokens
    const file: Container = { name, options: [], messages: [], enums: [], extensions: [] }
    const imports: Import[] = []
    const services: Service[] = []
    let packageName: string | undefined
    let at = 0
    while (tokens.token !== '') {
      if (tokens.take(';') || this.#declaration(file)) continue
      if (tokens.token === 'syntax' || tokens.token === 'edition') this.#readSyntax()
      else if (tokens.take('import')) imports.push(this.#import())
      else if (tokens.take('service')) services.push(this.#service())
      else if (tokens.take('package')) {
        if (packageName !== undefined) throw tokens.invalid('the file has a package already')
        at = tokens.at
        packageName = tokens.dottedName('the name of the package')
        tokens.expect(';')
      } else throw tokens.unexpected('a declaration such as "message", "enum" or "import"')
    }
    return {
      text,
      at,
      syntax: this.#syntax,
      packageName: packageName ?? '',
      imports,
      services,
      ...file,
    }
  }

  #readSyntax(): void {
    const tokens = this.#tokens
    const keyword = tokens.next()
    tokens.expect('=')
    const { at } = tokens
    this.#syntax = textOf(tokens.string(`the ${keyword} in quotes`))
    const known = keyword === 'syntax' ? ['proto2', 'proto3'] : [...EDITIONS.keys()]
    if (!known.includes(this.#syntax) && !this.#isLenient) {
      const cause = `the ${keyword} is ${quoteForError(this.#syntax)}, not ${known.join(' or ')}`
      throw tokens.invalid(cause, at)
    }
    tokens.expect(';')
  }

  #import(): Import {
    const modifier = IMPORT_MODIFIERS.find((each) => this.#tokens.take(each))
    const path = textOf(this.#tokens.string('the name of a file in quotes'))
    this.#tokens.expect(';')
    return { path, modifier }
  }

  /** Reads what both a file and a message may have. Returns false if something else follows. */
  #declaration(container: Container): boolean {
    const tokens = this.#tokens
    const hasVisibility = !this.#syntax.startsWith('proto') && this.#syntax !== '2023'
    const visibility = hasVisibility ? VISIBILITIES.find((each) => tokens.take(each)) : undefined
    if (tokens.take('message')) {
      const { at } = tokens
      const message = { at, visibility, ...emptyMessage(tokens.word('the name of a message')) }
      container.messages.push(this.#messageBody(message))
    } else if (tokens.take('enum')) container.enums.push({ visibility, ...this.#enum() })
    else if (visibility !== undefined) throw tokens.unexpected('"message" or "enum"')
    else if (tokens.take('extend')) {
      const extendeeName = tokens.dottedName('the name of a message')
      this.#block(() => container.extensions.push(this.#field(container, { extendeeName })))
    } else return this.#option(container)
    return true
  }

  /** Reads an `option` statement into the element. Returns false if none follows. */
  #option({ options }: Element): boolean {
    const tokens = this.#tokens
    if (!this.#takeKeyword('option')) return false
    readOption(tokens, options)
    if (!this.#isLenient) tokens.expect(';')
    return true
  }

  /** Takes a keyword unless `=` follows, since the value of an enum may be named like a keyword. */
  #takeKeyword(keyword: string): boolean {
    const tokens = this.#tokens
    return tokens.token === keyword && tokens.following !== '=' && tokens.take(keyword)
  }

  #block(readStatement: () => void): void {
    const tokens = this.#tokens
    const { at } = tokens
    if (this.#isLenient && tokens.take(';')) return
    tokens.expect('{')
    tokens.nested(() => {
      while (!tokens.take('}')) {
        if (tokens.token === '') throw tokens.invalid('the "{" is not closed', at)
        if (!tokens.take(';')) readStatement()
      }
    })
  }

  #named(what: string): Element {
    const { at } = this.#tokens
    return { at, name: this.#tokens.word(`the name of ${what}`), options: [] }
  }

  #messageBody(message: Message): Message {
    const tokens = this.#tokens
    this.#block(() => {
      if (this.#declaration(message)) return
      if (tokens.take('reserved')) this.#reserved(message, MAX_FIELD_NUMBER)
      else if (tokens.take('extensions')) this.#extensionRanges(message)
      else if (tokens.take('oneof')) this.#oneof(message)
      else message.fields.push(this.#field(message, {}))
    })
    message.isMapEntry = wordOf(message.options, 'map_entry') === 'true'
    return message
  }

  #oneof(message: Message): void {
    const oneof = this.#named('a oneof')
    const before = message.fields.length
    this.#block(() => this.#option(oneof) || message.fields.push(this.#field(message, { oneof })))
    // Drop a oneof without fields, which no descriptor may have.
    if (message.fields.length > before) message.oneofs.push(oneof)
  }

  #field(container: Container, place: Place): Field {
    const tokens = this.#tokens
    const { at } = tokens
    const label = LABELS.find((each) => tokens.take(each))
    const typeName = tokens.dottedName('the type of a field')
    const entryFields = typeName === 'map' && tokens.take('<') ? this.#entryFields() : undefined
    const name = tokens.word('the name of a field')
    tokens.expect('=')
    const number = tokens.integer('the number of a field')
    const options = this.#fieldOptions()
    const problem = this.#labelProblem(label, entryFields !== undefined, place)
    if (problem !== undefined && !this.#isLenient) {
      throw tokens.invalid(`the field ${quoteForError(name)} ${problem}`, at)
    }
    const rest = { at, number, ...options, ...place }
    if (typeName === 'group' && tokens.token === '{') {
      const type = this.#messageBody({ at, isImplicit: true, ...emptyMessage(name) })
      container.messages.push(type)
      return { name: name.toLowerCase(), label, typeName: name, type, isGroup: true, ...rest }
    }
    this.#end()
    if (entryFields === undefined) return { name, label, typeName, ...rest }
    const entry = emptyMessage(`${camelCase(`_${name}`)}Entry`)
    const type: Message = { at, isImplicit: true, isMapEntry: true, ...entry }
    type.fields.push(...entryFields)
    type.options.push({ name: 'map_entry', value: { kind: 'word', text: 'true' } })
    // As in protoc, the features of a map also hold for its keys and values.
    const features = options.options.filter((each) => each.name === 'features')
    for (const each of entryFields) each.options = features
    container.messages.push(type)
    return { name, label: 'repeated', typeName: type.name, type, ...rest }
  }

  /** Ends a statement. A stored schema may have a block of options there, as protobufjs allows. */
  #end(): void {
    if (!this.#isLenient || this.#tokens.token !== '{') this.#tokens.expect(';')
    else this.#optionBlock({ name: '', options: [] })
  }

  #optionBlock(element: Element): void {
    this.#block(() => {
      if (!this.#option(element)) throw this.#tokens.unexpected('"option" or "}"')
    })
  }

  #labelProblem(
    label: Label | undefined,
    isMap: boolean,
    { oneof, extendeeName }: Place,
  ): string | undefined {
    if (isMap && (oneof ?? extendeeName) !== undefined) {
      return 'is a map, which can be neither in a oneof nor an extension'
    }
    if (isMap || oneof !== undefined) {
      return label && `is ${isMap ? 'a map' : 'in a oneof'}, and cannot be ${label}`
    }
    if (this.#syntax !== 'proto2') {
      return label === 'required' ? 'is required, which only proto2 allows' : undefined
    }
    return label === undefined
      ? 'needs "optional", "required" or "repeated", unless the file begins with syntax = "proto3";'
      : undefined
  }

  #entryFields(): Field[] {
    const tokens = this.#tokens
    const label = this.#syntax === 'proto2' ? 'optional' : undefined
    return ['key', 'value'].map((name, index) => {
      const { at } = tokens
      const typeName = tokens.dottedName(`the type of the ${name}s`)
      tokens.expect(index === 0 ? ',' : '>')
      return { at, name, number: index + 1, label, typeName, options: [] }
    })
  }

  /** Reads a field's options, apart from `default` and `json_name`, which belong to the field. */
  #fieldOptions(): Pick<Field, 'options' | 'jsonName' | 'defaultValue'> {
    const all = readOptionList(this.#tokens)
    const last = (name: string) => all.findLast((each) => each.name === name)?.value
    const [json, initial] = [last('json_name'), last('default')]
    return {
      options: all.filter(({ name }) => name !== 'json_name' && name !== 'default'),
      jsonName: json?.kind === 'string' ? textOf(json.bytes) : undefined,
      defaultValue: initial?.kind === 'message' ? undefined : initial,
    }
  }

  #reserved({ reservedNames, reservedRanges }: Message | Enum, max: number): void {
    const tokens = this.#tokens
    do {
      if (tokens.isAtString) reservedNames.push(textOf(tokens.string('a name')))
      else if (/^[A-Za-z_]/.test(tokens.token)) reservedNames.push(tokens.next())
      else reservedRanges.push(this.#range(max))
    } while (tokens.take(','))
    if (this.#isLenient) readOptionList(tokens)
    tokens.expect(';')
  }

  #extensionRanges({ extensionRanges }: Message): void {
    const tokens = this.#tokens
    const ranges: Range[] = []
    do ranges.push(this.#range(MAX_FIELD_NUMBER))
    while (tokens.take(','))
    const options: Option[] = readOptionList(tokens)
    tokens.expect(';')
    for (const range of ranges) extensionRanges.push({ name: '', options, ...range })
  }

  #range(max: number): Range {
    const tokens = this.#tokens
    const from = tokens.integer('a number')
    if (!tokens.take('to')) return { from, to: from }
    return { from, to: tokens.take('max') ? max : tokens.integer('the end of a range') }
  }

  #enum(): Enum {
    const tokens = this.#tokens
    const lists = { values: [], reservedRanges: [], reservedNames: [] }
    const type: Enum = { kind: 'enum', fullName: '', ...lists, ...this.#named('an enum') }
    this.#block(() => {
      if (this.#option(type)) return
      if (this.#takeKeyword('reserved')) return this.#reserved(type, MAX_ENUM_NUMBER)
      const { at } = tokens
      const name = tokens.word('the name of a value')
      tokens.expect('=')
      const number = tokens.integer('the number of a value')
      type.values.push({ at, name, number, options: readOptionList(tokens) })
      this.#end()
    })
    return type
  }

  #service(): Service {
    const service: Service = { methods: [], ...this.#named('a service') }
    this.#block(() => this.#option(service) || service.methods.push(this.#method()))
    return service
  }

  #method(): Method {
    const tokens = this.#tokens
    tokens.expect('rpc')
    const named = this.#named('a method')
    const input = this.#methodType()
    tokens.expect('returns')
    const method = { input, output: this.#methodType(), ...named }
    if (tokens.token !== '{') tokens.expect(';')
    else this.#optionBlock(method)
    return method
  }

  #methodType(): MethodType {
    const tokens = this.#tokens
    tokens.expect('(')
    const isStream = tokens.token === 'stream' && tokens.following !== ')' && tokens.take('stream')
    const typeName = tokens.dottedName('the name of a message')
    tokens.expect(')')
    return { typeName, isStream }
  }
}
