import { InvalidSchema } from './format.ts'
import {
  type Container,
  type Enum,
  type Field,
  invalidAt,
  MAX_DEPTH,
  MAX_WRITTEN,
  type Message,
  type ProtoFile,
  SCALARS,
} from './proto-file.ts'

/** A package or a type. */
export interface Scope {
  readonly fullName: string
  readonly parent: Scope | undefined
  readonly children: Map<string, Scope>
  type?: Message | Enum
  extension?: Field
}

const BUILT_IN_NAME = /^(google|confluent)\./
const BUILT_IN_PACKAGE = /^(|google|google\.(protobuf|type)|confluent|confluent\.type)$/

/**
 * The names that a set of files declares. As in Confluent's registry, every file sees all the
 * others and the built-in ones, whether it imports them or not, and a later file hides the types of
 * an earlier one.
 */
export class Symbols {
  readonly #root: Scope = { fullName: '', parent: undefined, children: new Map() }
  readonly #scopes = new Map<Container, Scope>()
  readonly #files = new Map<string, ProtoFile>()
  /** The extensions, by the full name of the message that they extend, and by number. */
  readonly #extensions = new Map<string, Map<number, Field>>()
  readonly #extensionFiles = new Map<Field, ProtoFile>()
  readonly #builtIn: (() => Symbols) | undefined
  #namesLength = 0

  /** `builtIn` returns the well-known types. It is called only for what these files lack. */
  constructor(files: readonly ProtoFile[], builtIn?: () => Symbols) {
    this.#builtIn = builtIn
    for (const file of files) this.#addFile(file)
    for (const [container, scope] of this.#scopes) this.#resolveFields(container, scope)
    for (const file of files) {
      for (const { input, output } of file.services.flatMap(({ methods }) => methods)) {
        for (const each of [input, output])
          each.type = this.#used(each.typeName, this.scopeOf(file))
      }
    }
  }

  file(path: string): ProtoFile | undefined {
    return this.#files.get(path) ?? this.#builtIn?.().file(path)
  }

  scopeOf(container: Container): Scope {
    return this.#scopes.get(container) ?? this.#root
  }

  /** Resolves the name of a type: first in the scope, then in those around it. */
  type(name: string, scope = this.#root): Message | Enum | undefined {
    return this.#find(name, scope, 'type')?.type
  }

  extension(name: string, scope = this.#root): Field | undefined {
    return this.#find(name, scope, 'extension')?.extension
  }

  extensionOf(message: Message, number: number): Field | undefined {
    const own = this.#extensions.get(message.fullName)?.get(number)
    if (own !== undefined || !BUILT_IN_NAME.test(message.fullName)) return own
    return this.#builtIn?.().extensionOf(message, number)
  }

  fileOf(extension: Field): ProtoFile | undefined {
    return this.#extensionFiles.get(extension) ?? this.#builtIn?.().fileOf(extension)
  }

  #addFile(file: ProtoFile): void {
    const parts = file.packageName === '' ? [] : file.packageName.split('.')
    if (parts.length > MAX_DEPTH) {
      throw invalidAt(file.text, file.at, `the package has more than ${MAX_DEPTH} parts`)
    }
    this.#files.set(file.name, file)
    const scope = parts.reduce((outer, part) => this.#child(outer, part), this.#root)
    this.#add(file, scope, file)
  }

  #add(container: Container, scope: Scope, file: ProtoFile): void {
    this.#scopes.set(container, scope)
    for (const type of [...container.messages, ...container.enums]) {
      const inner = this.#child(scope, type.name)
      inner.type = type
      type.fullName = inner.fullName
      type.file = file
      if (type.kind === 'message') this.#add(type, inner, file)
    }
    for (const extension of container.extensions) {
      const inner = this.#child(scope, extension.name)
      inner.extension = extension
      extension.fullName = inner.fullName
      this.#extensionFiles.set(extension, file)
    }
  }

  #child(parent: Scope, name: string): Scope {
    return parent.children.getOrInsertComputed(name, () => {
      const fullName = joined(parent.fullName, name)
      this.#count(fullName)
      return { fullName, parent, children: new Map() }
    })
  }

  #resolveFields(container: Container | Message, scope: Scope): void {
    for (const field of container.extensions.concat(
      'fields' in container ? container.fields : [],
    )) {
      if (!SCALARS.has(field.typeName)) field.type ??= this.#used(field.typeName, scope)
      if (field.extendeeName === undefined) continue
      const extendee = this.#used(field.extendeeName, scope)
      if (extendee?.kind !== 'message') continue
      field.extendee = extendee
      this.#extensions
        .getOrInsertComputed(extendee.fullName, () => new Map())
        .set(field.number, field)
    }
  }

  #used(name: string, scope: Scope): Message | Enum | undefined {
    const type = this.type(name, scope)
    this.#count(type?.fullName ?? '')
    return type
  }

  /** Limits the total length of full names, since a short text can stand for many long names. */
  #count(fullName: string): void {
    this.#namesLength += fullName.length
    if (this.#namesLength > MAX_WRITTEN) {
      throw new InvalidSchema(`its names take more than ${MAX_WRITTEN} characters in full`)
    }
  }

  #find(name: string, from: Scope, kind: 'type' | 'extension'): Scope | undefined {
    const isFull = name.startsWith('.')
    const relative = isFull ? name.slice(1) : name
    const parts = relative.split('.')
    for (let scope: Scope | undefined = isFull ? this.#root : from; scope; scope = scope.parent) {
      let found: Scope | undefined = scope
      for (let at = 0; at < parts.length && found; at++) found = found.children.get(parts[at] ?? '')
      if (found?.[kind] !== undefined) return found
      if (this.#builtIn === undefined || !BUILT_IN_PACKAGE.test(scope.fullName)) continue
      const fullName = joined(scope.fullName, relative)
      if (!BUILT_IN_NAME.test(fullName)) continue
      const others = this.#builtIn()
      found = others.#find(fullName, others.#root, kind)
      if (found !== undefined) return found
    }
    return undefined
  }
}

function joined(scope: string, name: string): string {
  return scope === '' ? name : `${scope}.${name}`
}
