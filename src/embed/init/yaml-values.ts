// The values of a YAML file. Besides these classes, they are strings, numbers, booleans and null.

/** Throws `InitError` for a line of the file. */
export type Refuse = (line: number, reason: string) => never

/** Throws `InitError` for a line of the file, unless the heap has room for this many bytes. */
export type Reserve = (line: number, bytes: number) => void

export const MAX_DEPTH = 200
export const TOO_DEEP = `a value has more than ${MAX_DEPTH} levels`

/** Stands for the key `<<`. */
export const MERGE = Symbol('<<')

/** A number as it is written, so that neither a long id nor the password 007 loses digits. */
export class Digits {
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

/** A list or a map. It is small, since a file may have millions. */
export class Collection {
  readonly isMap: boolean
  /** In a map, keys and values take turns. */
  items: unknown[]
  /** The line of each item, or of all. A value in a map has the line of its key. */
  lines: number[] | number
  /** The values and characters in this one, with each alias counted as all that it stands for. */
  values = 1
  characters = 0

  constructor(isMap: boolean, items: unknown[], lines: number[] | number) {
    this.isMap = isMap
    this.items = items
    this.lines = lines
  }

  lineAt(index: number): number {
    return typeof this.lines === 'number' ? this.lines : (this.lines[index] ?? 1)
  }

  /** Returns the index of the item that a key of a map or an index of a list leads to, or -1. */
  indexOf(step: string | number): number {
    if (!this.isMap) return Number(step)
    return this.items.findIndex((_, at, items) => at % 2 === 1 && items[at - 1] === step)
  }

  /** Returns the keys and values of a map. */
  entries(): [unknown, unknown][] {
    const entries: [unknown, unknown][] = []
    for (let at = 0; at < this.items.length; at += 2) {
      entries.push([this.items[at], this.items[at + 1]])
    }
    return entries
  }

  toString(): string {
    return this.items.join()
  }
}

/** A value that is written after `&name`. */
export class Anchored {
  readonly name: string
  readonly value: unknown

  constructor(name: string, value: unknown) {
    this.name = name
    this.value = value
  }
}

/** A `*name`. */
export class Alias {
  readonly name: string
  readonly line: number

  constructor(name: string, line: number) {
    this.name = name
    this.line = line
  }
}
