import * as fc from 'fast-check'

/** A file that protoc accepts, and the one that it imports as `common.proto`. */
export interface ProtoFiles {
  readonly main: string
  readonly common: string
}

const KEYS = [
  'int32',
  'int64',
  'uint32',
  'uint64',
  'sint32',
  'sint64',
  'fixed32',
  'fixed64',
].concat(['sfixed32', 'sfixed64', 'bool', 'string'])
const SCALARS = [...KEYS, 'float', 'double', 'bytes']
const STRINGS = ['""', '"a b"', `'it\\'s "x"'`, '"\\n\\t\\\\"', '"é\\u20ac😀"', '"\\x41\\101" "//"']
const FLOATS = [
  '0',
  '-1.5',
  '.5',
  '1e10',
  '2.5E-7',
  '16777217',
  '3.14159265358979',
  'inf',
  '-inf',
  'nan',
]
const LAYOUT = [' ', ' ', ' ', '\n', '\r\n\t', ' // a "comment\n', " /* it's\n * { */ "]
const WELL_KNOWN = ['Timestamp', 'Duration', 'Struct', 'Int64Value', 'Empty']
const IMPORTS = ['timestamp', 'duration', 'struct', 'wrappers', 'empty']

/** Files with all that the language has: syntaxes, maps, groups, extensions, options, services. */
export const protoFiles: fc.Arbitrary<ProtoFiles> = fc
  .iterator(fc.noBias(fc.nat()), { minLength: Infinity })
  .map((numbers) => new Generator(() => numbers.next().value!).files())

class Generator {
  readonly #next: () => number
  readonly #syntax: string
  readonly #package: string
  readonly #commonPackage: string
  /** Full names of what fields may use. All names are unique, so a short one is never hidden. */
  readonly #messages: string[] = []
  readonly #enums: string[] = []
  readonly #extendable: string[] = []
  #count = 0

  constructor(next: () => number) {
    this.#next = next
    this.#syntax = this.#pick(['proto2', 'proto3', '2023', '2024'])
    this.#package = this.#pick(['', '.shop', '.acme.shop.v1'])
    this.#commonPackage = this.#pick([this.#package, '.acme.common'])
  }

  files(): ProtoFiles {
    const keyword = this.#isEdition ? 'edition' : 'syntax'
    this.#messages.push(
      `${this.#commonPackage}.Money`,
      ...WELL_KNOWN.map((each) => `.google.protobuf.${each}`),
    )
    const scope = this.#package
    const parts = [
      `${keyword} = "${this.#syntax}" ;`,
      packageOf(scope),
      `import ${this.#pick(['', 'public'])} "common.proto" ;`,
      ...IMPORTS.map((each) => `import "google/protobuf/${each}.proto" ;`),
      this.#maybe(
        'option features.enforce_naming_style = STYLE_LEGACY ;',
        this.#syntax === '2024',
        1,
      ),
      this.#maybe(
        'option features.default_symbol_visibility = EXPORT_ALL ;',
        this.#syntax === '2024',
        1,
      ),
      this.#maybe('option features.repeated_field_encoding = EXPANDED ;', this.#isEdition),
      this.#maybe(`option java_package = ${this.#pick(STRINGS)} ;`),
      this.#maybe('option optimize_for = CODE_SIZE ;'),
      this.#message(scope, 0),
      ...this.#some(4, () =>
        this.#pick([this.#message, this.#enum, this.#extend]).call(this, scope, 0),
      ),
      ...this.#some(1, () => this.#service()),
    ]
    // Spaces outside of strings become any layout.
    const main = parts
      .join(' ')
      .replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'| +/g, (text) =>
        text.startsWith(' ') ? this.#pick(LAYOUT) : text,
      )
    return { main, common: commonFile(this.#commonPackage) }
  }

  get #isEdition(): boolean {
    return !this.#syntax.startsWith('proto')
  }

  #message(scope: string, depth: number): string {
    const name = this.#name('M')
    const visibility = this.#maybe('export', this.#syntax === '2024')
    return `${visibility} message ${name} ${this.#body(`${scope}.${name}`, depth)}`
  }

  #body(scope: string, depth: number): string {
    this.#messages.push(scope)
    const members = this.#some(7, () => {
      const kind = this.#next() % 12
      if (kind === 0 && depth < 3) return this.#message(scope, depth + 1)
      if (kind === 1) return this.#enum(scope)
      if (kind === 2) return this.#extend(scope)
      if (kind === 3) {
        const fields = [0, ...this.#some(2, () => 0)].map(() => this.#field(scope, '', true))
        return `oneof ${this.#name('choice_')} { ${fields.join(' ')} }`
      }
      if (kind === 4) {
        const types = `${this.#pick(KEYS)} , ${this.#type(scope)}`
        return `map < ${types} > ${this.#fieldName()} = ${this.#number()} ${this.#list([])} ;`
      }
      if (kind === 5 && depth < 3 && this.#syntax === 'proto2') {
        const name = this.#name('Group')
        const head = `${this.#pick(['optional', 'repeated'])} group ${name} = ${this.#number()}`
        return `${head} ${this.#body(`${scope}.${name}`, depth + 1)}`
      }
      return this.#field(scope, this.#label(), false)
    })
    const isExtendable = this.#syntax !== 'proto3' && this.#next() % 3 === 0
    if (isExtendable) this.#extendable.push(scope)
    const parts = [
      this.#maybe('option deprecated = true ;'),
      this.#maybe(`option ( ${this.#custom('labels')} ) = ${this.#pick(STRINGS)} ;`),
      this.#maybe(`reserved 15000 , 12000 to 12010 ; reserved ${this.#reservedNames()} ;`),
      ...members,
      isExtendable ? 'extensions 20000 to max , 14000 ;' : '',
    ]
    return `{ ${parts.join(' ')} } ${this.#maybe(';')}`
  }

  #label(): string {
    if (this.#syntax === 'proto2')
      return this.#pick(['optional', 'optional', 'repeated', 'required'])
    return this.#pick(['', 'repeated', this.#isEdition ? '' : 'optional'])
  }

  #field(scope: string, wanted: string, isInOneof: boolean, number = this.#number()): string {
    const type = this.#type(scope)
    const isScalar = SCALARS.includes(type)
    // A required message could be one that requires itself.
    const label = wanted === 'required' && !isScalar ? 'optional' : wanted
    const isMessage = !isScalar && !/E\d+$/.test(type)
    const isPackable = label === 'repeated' && isScalar && type !== 'string' && type !== 'bytes'
    const isSingle = isScalar && label !== 'repeated'
    const isExtension = Number(number) >= 20_000
    const isImplicit =
      this.#isEdition && isSingle && !isInOneof && !isExtension && this.#next() % 3 === 0
    const options = [
      this.#maybe('features.field_presence = IMPLICIT', isImplicit, 1),
      this.#maybe(
        `default = ${isScalar && this.#constant(type)}`,
        isSingle && !isImplicit && this.#syntax !== 'proto3',
      ),
      this.#maybe(`packed = ${this.#pick(['true', 'false'])}`, isPackable && !this.#isEdition),
      this.#maybe('features = { message_encoding : DELIMITED }', isMessage && this.#isEdition),
      this.#maybe(`json_name = "${this.#name('json ')}"`, !isExtension),
    ]
    return `${label} ${type} ${this.#fieldName()} = ${number} ${this.#list(options)} ;`
  }

  /** Adds options that any field may have. */
  #list(options: readonly string[]): string {
    const rule = `( ${this.#custom('rule')} )`
    const all = [
      ...options,
      this.#maybe('deprecated = true'),
      this.#maybe(
        this.#pick([
          `${rule}.min = ${this.#constant('sint64')} , ${rule}.inner.level = HIGH , ${rule}.inner.ratio = 0.1`,
          `${rule} = { tags : [ ${this.#pick(STRINGS)} , "b" ] inner < ratio : -1e3 > ; tags : "c" }`,
          `${rule} = { raw : "\\377\\0" , level : 1 [ ${this.#custom('note').replace(/^\./, '')} ] : true }`,
        ]),
      ),
    ].filter((each) => each !== '')
    return all.length === 0 ? '' : `[ ${all.join(' , ')} ]`
  }

  #constant(type: string): string {
    if (type === 'string') return this.#pick(STRINGS)
    if (type === 'bytes') return this.#pick([...STRINGS, '"\\377\\0\\a"'])
    if (type === 'bool') return this.#pick(['true', 'false'])
    if (type === 'float' || type === 'double') return this.#pick(FLOATS)
    const bits = BigInt(type.slice(-2))
    const ends = /^[uf]/.test(type)
      ? [2n ** bits - 1n]
      : [2n ** (bits - 1n) - 1n, -(2n ** (bits - 1n))]
    return this.#pick(['0', '0x1F', '017', ...ends.map(String)])
  }

  #enum(scope: string): string {
    const name = this.#name('E')
    this.#enums.push(`${scope}.${name}`)
    const values = this.#some(3, () => {
      const options = this.#maybe('[ deprecated = true ]')
      return `${this.#name('V')} = ${this.#pick(['', '-'])}${this.#number()} ${options} ;`
    })
    const alias = this.#maybe(`option allow_alias = true ; ${this.#name('V')} = 0 ;`)
    const reserved = this.#maybe(
      `reserved -9000 to -8000 , 30000 to max ; reserved ${this.#reservedNames()} ;`,
    )
    return `enum ${name} { ${this.#name('V')} = 0 ; ${values.join(' ')} ${alias} ${reserved} }`
  }

  #extend(scope: string): string {
    if (this.#extendable.length === 0) return ''
    const label = this.#pick([this.#isEdition ? '' : 'optional', 'repeated'])
    const field = this.#field(scope, label, false, String(20_000 + ++this.#count))
    return `extend ${this.#spelled(this.#pick(this.#extendable), scope)} { ${field} }`
  }

  #service(): string {
    const type = () =>
      `( ${this.#maybe('stream')} ${this.#spelled(this.#pick(this.#messages), this.#package)} )`
    const end = () => this.#pick([';', '{ option idempotency_level = IDEMPOTENT ; }'])
    const methods = this.#some(
      2,
      () => `rpc ${this.#name('Call')} ${type()} returns ${type()} ${end()}`,
    )
    return `service ${this.#name('S')} { ${methods.join(' ')} }`
  }

  #type(scope: string): string {
    const names = this.#pick([SCALARS, SCALARS, this.#messages, this.#enums])
    const name = this.#pick(names.length === 0 ? SCALARS : names)
    return name.startsWith('.') ? this.#spelled(name, scope) : name
  }

  /** In full, or without any of the parts that it shares with the scope. */
  #spelled(fullName: string, scope: string): string {
    const [parts, around] = [fullName.split('.'), scope.split('.')]
    const shared = parts.findIndex((part, at) => part !== around[at] || at === parts.length - 1)
    return parts.slice(this.#next() % (shared + 1)).join('.')
  }

  #custom(name: string): string {
    return this.#spelled(`${this.#commonPackage}.${name}`, this.#package)
  }

  #reservedNames(): string {
    return this.#isEdition ? 'old , gone' : '"old" , "gone"'
  }

  #fieldName(): string {
    return this.#name(this.#pick(['f', 'first_name_', 'lastName', '_x', 'a__b', 'message']))
  }

  /** Unique, and in no order. */
  #number(): string {
    const number = ((++this.#count * 37) % 4_001) + 1
    return this.#pick([
      `${number}`,
      `${number}`,
      `0x${number.toString(16)}`,
      `0${number.toString(8)}`,
    ])
  }

  #name(prefix: string): string {
    return `${prefix}${++this.#count}`
  }

  #maybe(text: string, isAllowed = true, oneIn = 4): string {
    return isAllowed && this.#next() % oneIn === 0 ? text : ''
  }

  #some<Item>(most: number, make: () => Item): Item[] {
    return Array.from({ length: this.#next() % (most + 1) }, make)
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#next() % items.length]!
  }
}

function packageOf(scope: string): string {
  return scope === '' ? '' : `package ${scope.slice(1)} ;`
}

function commonFile(scope: string): string {
  return `syntax = "proto2"; ${packageOf(scope)}
    import "google/protobuf/descriptor.proto";
    message Money { optional int64 cents = 1; }
    message Rule {
      enum Level { LOW = 0; HIGH = 1; }
      optional sint64 min = 1; repeated string tags = 2; optional Rule inner = 3;
      optional Level level = 4; optional float ratio = 5; optional bytes raw = 6;
      extensions 100 to 200;
    }
    extend Rule { optional bool note = 100; }
    extend google.protobuf.FieldOptions { optional Rule rule = 50000; }
    extend google.protobuf.MessageOptions { repeated string labels = 50000; }`
}
