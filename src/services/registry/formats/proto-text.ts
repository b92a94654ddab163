import protobufjs from 'protobufjs'

export interface ProtoFile {
  /** Empty if there is none. */
  readonly packageName: string
  readonly imports: readonly string[]
  readonly syntax: string
}

/**
 * Returns the .proto file of a descriptor, for clients that read only text. It has everything that
 * readers of data need, and neither services nor extensions, nor options except `default` and
 * `packed`.
 */
export function protoText(types: protobufjs.NamespaceBase, file: ProtoFile): string {
  const { packageName, imports, syntax } = file
  return [
    `syntax = "${syntax}";`,
    ...(packageName === '' ? [] : [`package ${packageName};`]),
    ...imports.map((each) => `import "${each}";`),
    ...types.nestedArray.flatMap((each) => definition(each, syntax)),
    '',
  ].join('\n')
}

/** A comment, a string, a name or number, or a sign. */
const TOKEN = /\/\/.*|\/\*[\s\S]*?\*\/|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[\w.]+|\S/g

/** Whether this is a `FileDescriptorProto` in base64, not the text of a .proto file. */
export function isDescriptor(schema: string): boolean {
  return /^[A-Za-z0-9+/=\s]+$/.test(schema)
}

/** Equal for files that differ only in layout and comments. */
export function protoTokens(text: string): string {
  // Base64 may contain `//`.
  if (isDescriptor(text)) return text
  return (text.match(TOKEN) ?? []).filter((token) => !/^\/[/*]/.test(token)).join(' ')
}

function definition(type: protobufjs.ReflectionObject, syntax: string): readonly string[] {
  if (type instanceof protobufjs.Enum) {
    const alias = type.options?.['allow_alias'] === true ? ['option allow_alias = true;'] : []
    const values = Object.entries(type.values).map(([name, number]) => `${name} = ${number};`)
    return block(`enum ${type.name}`, [...alias, ...values])
  }
  if (!(type instanceof protobufjs.Type)) return []
  const oneofs = type.oneofsArray.filter(({ isProto3Optional }) => !isProto3Optional)
  const ofOneofs = new Set(oneofs.flatMap(({ fieldsArray }) => fieldsArray))
  return block(`message ${type.name}`, [
    ...type.nestedArray.flatMap((each) => definition(each, syntax)),
    ...type.fieldsArray
      .filter((field) => !ofOneofs.has(field))
      .map((field) => `${labelOf(field, syntax)}${fieldText(field)}`),
    ...oneofs.flatMap(({ name, fieldsArray }) =>
      block(`oneof ${name}`, fieldsArray.map(fieldText)),
    ),
  ])
}

function block(head: string, lines: readonly string[]): readonly string[] {
  return [`${head} {`, ...lines.map((line) => `  ${line}`), '}']
}

function labelOf(field: protobufjs.Field, syntax: string): string {
  if (field instanceof protobufjs.MapField) return ''
  if (field.repeated) return 'repeated '
  if (field.required) return 'required '
  const isOptional = syntax !== 'proto3' || field.partOf?.isProto3Optional === true
  return isOptional ? 'optional ' : ''
}

function fieldText(field: protobufjs.Field): string {
  const { name, id, type, options = {} } = field
  const fullType = field instanceof protobufjs.MapField ? `map<${field.keyType}, ${type}>` : type
  const isSymbol = field.resolvedType instanceof protobufjs.Enum
  const set = ['default', 'packed'].flatMap((key) => {
    const value = options[key]
    if (value === undefined) return []
    return [`${key} = ${isSymbol && key === 'default' ? value : JSON.stringify(value)}`]
  })
  return `${fullType} ${name} = ${id}${set.length === 0 ? '' : ` [${set.join(', ')}]`};`
}
