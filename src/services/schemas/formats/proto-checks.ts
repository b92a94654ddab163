import {
  type Container,
  type Element,
  type Enum,
  type EnumValue,
  type Field,
  invalidAt,
  MAX_FIELD_NUMBER,
  type Message,
  mapOf,
  messagesIn,
  type ProtoFile,
  quoteForError,
  SCALARS,
  wordOf,
} from './proto-file.ts'
import type { Symbols } from './proto-symbols.ts'
import { isName } from './proto-tokenizer.ts'

const NAME_RULE = 'a name has letters, digits and "_", and does not begin with a digit'
const NO_KEYS = new Set(['float', 'double', 'bytes'])

/**
 * Throws `InvalidSchema` for a type that is not there, as Confluent's registry does, and for names
 * and numbers with which no client could read or write a record. Like Confluent's, it does not
 * apply the other rules of protoc, such as that on reserved numbers.
 */
export function checkFile(file: ProtoFile, symbols: Symbols): void {
  new Checks(file, symbols).all()
}

class Checks {
  readonly #file: ProtoFile
  readonly #symbols: Symbols

  constructor(file: ProtoFile, symbols: Symbols) {
    this.#file = file
    this.#symbols = symbols
  }

  all(): void {
    const file = this.#file
    const part = file.packageName.split('.').find((each) => !isName(each))
    if (file.packageName !== '' && part !== undefined) {
      const cause = `has the invalid part ${quoteForError(part)}: ${NAME_RULE}`
      this.#refuse(file, `the package ${quoteForError(file.packageName)} ${cause}`)
    }
    this.#container(file, 'the file', file.services)
    for (const message of messagesIn(file)) {
      const where = quoteForError(message.fullName)
      this.#container(message, where, message.fields)
      for (const oneof of message.oneofs) this.#names([oneof], where)
      this.#numbers(message, message.fields)
      for (const field of message.fields) this.#field(field, where)
    }
    for (const { name, methods } of file.services) {
      this.#names(methods, quoteForError(name))
      for (const method of methods) {
        const what = `the method ${quoteForError(method.name)} of ${quoteForError(name)}`
        for (const { type, typeName } of [method.input, method.output]) {
          if (type?.kind !== 'message') this.#unknown(method, `${what} has the message`, typeName)
        }
      }
    }
  }

  #container(container: Container, where: string, members: readonly Element[]): void {
    const { messages, enums, extensions } = container
    this.#names([...members, ...extensions, ...messages, ...enums], where)
    for (const field of extensions) this.#field(field, where)
    for (const type of enums) {
      this.#names(type.values, quoteForError(type.fullName))
      if (wordOf(type.options, 'allow_alias') !== 'true') this.#numbers(type, type.values)
    }
  }

  #names(elements: readonly Element[], where: string): void {
    const seen = new Set<string>()
    for (const element of elements) {
      const { name } = element
      if (!isName(name))
        this.#refuse(element, `${where} has the invalid name ${quoteForError(name)}: ${NAME_RULE}`)
      if (seen.has(name))
        this.#refuse(element, `${where} has the name ${quoteForError(name)} twice`)
      seen.add(name)
    }
  }

  #numbers(type: Message | Enum, members: readonly (Field | EnumValue)[]): void {
    const names = new Map<number, string>()
    for (const member of members) {
      const { name, number } = member
      const other = names.get(number)
      if (other !== undefined) {
        const cause = `has the number ${number}, like ${quoteForError(other)}`
        this.#refuse(member, `${quoteForError(name)} of ${quoteForError(type.fullName)} ${cause}`)
      }
      names.set(number, name)
    }
  }

  #field(field: Field, where: string): void {
    const { name, number, typeName, extendeeName } = field
    const what = `the field ${quoteForError(name)} of ${where}`
    if (number < 1 || number > MAX_FIELD_NUMBER) {
      this.#refuse(field, `${what} has the number ${number}, not one from 1 to ${MAX_FIELD_NUMBER}`)
    }
    if (field.type === undefined && !SCALARS.has(typeName)) {
      this.#unknown(field, `${what} has the type`, typeName)
    }
    if (extendeeName !== undefined && field.extendee === undefined) {
      this.#unknown(field, `${what} extends the message`, extendeeName)
    }
    const key = mapOf(field)?.key.typeName
    if (key !== undefined && (!SCALARS.has(key) || NO_KEYS.has(key))) {
      const cause = `has keys of the type ${quoteForError(key)}, not integers, booleans or strings`
      this.#refuse(field, `${what} ${cause}`)
    }
  }

  #unknown(element: Element, what: string, name: string): never {
    const absent = this.#file.imports.find(({ path }) => this.#symbols.file(path) === undefined)
    const hint = absent === undefined ? '' : `; no reference is named ${quoteForError(absent.path)}`
    this.#refuse(element, `${what} ${quoteForError(name)}, which is not defined${hint}`)
  }

  #refuse({ at }: Element, cause: string): never {
    throw invalidAt(this.#file.text, at, cause)
  }
}
