import { InvalidSchema, type ReferencedSchema } from './format.ts'
import { checkFile } from './proto-checks.ts'
import { isDescriptor, parseDescriptor } from './proto-descriptor-reader.ts'
import { applyFeatures } from './proto-features.ts'
import { fieldsIn, messagesIn, type ProtoFile, quoteForError } from './proto-file.ts'
import { Options } from './proto-options.ts'
import { parseProto } from './proto-parser.ts'
import { Symbols } from './proto-symbols.ts'
import { hasType } from './proto-wire.ts'
import { wellKnownFiles } from './well-known-types.ts'

/** A file whose names are resolved. */
export interface CompiledFile {
  readonly file: ProtoFile
  readonly symbols: Symbols
  readonly options: Options
}

/** What Confluent's registry calls the file of a schema. */
const OWN_NAME = 'default'

let builtIn: Symbols | undefined

/**
 * Reads a text or a descriptor, with the files that it refers to. If `isLenient`, only what cannot
 * be read at all is refused. Throws `InvalidSchema`.
 */
export function compile(
  schema: string,
  references: readonly ReferencedSchema[],
  isLenient: boolean,
): CompiledFile {
  const file = read(OWN_NAME, schema, isLenient)
  const others = references.map(readReference)
  const symbols = new Symbols([...others, file], builtInSymbols)
  for (const each of isLenient ? [...others, file] : others) guessTypes(each, symbols)
  for (const each of others) complete(each, symbols)
  const options = complete(file, symbols)
  if (!isLenient) checkFile(file, symbols)
  return { file, symbols, options }
}

export function withoutByteOrderMark(schema: string): string {
  return schema.startsWith('\ufeff') ? schema.slice(1) : schema
}

function read(name: string, schema: string, isLenient: boolean): ProtoFile {
  const text = withoutByteOrderMark(schema)
  return isDescriptor(text) ? parseDescriptor(name, text) : parseProto(name, text, isLenient)
}

/** Reads a referenced schema leniently, since it was checked when it was stored. */
function readReference({ name, schema }: ReferencedSchema): ProtoFile {
  try {
    return read(name, schema, true)
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    throw new InvalidSchema(`the reference ${quoteForError(name)}: ${error.message}`)
  }
}

/** Resolves unknown types by plain name, as protobufjs does. Stored schemas may rely on it. */
function guessTypes(file: ProtoFile, symbols: Symbols): void {
  const unresolved = fieldsIn(file).filter((field) => !hasType(field))
  // Do not guess while an import is missing, since the type may be declared there.
  const hasImports = file.imports.every(({ path }) => symbols.file(path) !== undefined)
  if (unresolved.length === 0 || !hasImports) return
  const types = messagesIn(file).flatMap(({ messages, enums }) => [...messages, ...enums])
  const byName = new Map(types.toReversed().map((type) => [type.name, type]))
  for (const field of unresolved) field.type = byName.get(field.typeName)
}

/**
 * Interprets a file's options. Features are applied before, since reading options needs them, and
 * again afterwards, since features are options themselves.
 */
function complete(file: ProtoFile, symbols: Symbols): Options {
  applyFeatures(file)
  const options = new Options(file, symbols)
  applyFeatures(file)
  return options
}

function builtInSymbols(): Symbols {
  if (builtIn !== undefined) return builtIn
  const files = wellKnownFiles()
  const symbols = new Symbols(files)
  for (const file of files) complete(file, symbols)
  builtIn = symbols
  return symbols
}
