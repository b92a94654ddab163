/** Visits the fields of JSON that is known to be valid, by their positions in its bytes. */

export interface Visitor<Node> {
  /** Returns undefined to leave the value's own fields out. `name` is as written, with quotes. */
  member(parent: Node, name: string): Node | undefined
  item(parent: Node): Node | undefined
  /** Called after those within it. `from` is where its name begins, or its value if it has none. */
  field(node: Node, from: number, valueStart: number, end: number): void
}

export interface Layout {
  nameBytes: number
  whitespaceBytes: number
}

const [QUOTE, BACKSLASH, COMMA, SPACE] = [0x22, 0x5c, 0x2c, 0x20]
const [OPEN_OBJECT, CLOSE_OBJECT, OPEN_ARRAY, CLOSE_ARRAY] = [0x7b, 0x7d, 0x5b, 0x5d]

/** The visitor limits the depth, by returning no node. */
export class JsonWalk<Node> implements Layout {
  nameBytes = 0
  whitespaceBytes = 0
  readonly #bytes: Buffer
  readonly #visitor: Visitor<Node>
  #at = 0

  constructor(bytes: Buffer, visitor: Visitor<Node>) {
    this.#bytes = bytes
    this.#visitor = visitor
  }

  walk(root: Node): void {
    this.#blank()
    this.#value(root)
    this.#blank()
  }

  #value(node: Node | undefined): void {
    const first = this.#bytes[this.#at]
    if (first === QUOTE) this.#string()
    else if (first !== OPEN_OBJECT && first !== OPEN_ARRAY) this.#literal()
    else if (node === undefined) this.#nested()
    else this.#container(node, first === OPEN_OBJECT)
  }

  #container(parent: Node, isObject: boolean): void {
    const close = isObject ? CLOSE_OBJECT : CLOSE_ARRAY
    this.#at++
    while (this.#blank() !== close) {
      const from = this.#at
      const node = isObject
        ? this.#visitor.member(parent, this.#name())
        : this.#visitor.item(parent)
      const valueStart = this.#at
      this.#value(node)
      if (node !== undefined) this.#visitor.field(node, from, valueStart, this.#at)
      if (this.#blank() === COMMA) this.#at++
    }
    this.#at++
  }

  /** Goes on to the value. */
  #name(): string {
    const from = this.#at
    this.#string()
    const name = this.#bytes.toString('latin1', from, this.#at)
    this.nameBytes += name.length + 1
    this.#blank()
    this.#at++
    this.#blank()
    return name
  }

  #nested(): void {
    let depth = 0
    do {
      const byte = this.#blank()
      if (byte === QUOTE) {
        this.#string()
        continue
      }
      if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) depth++
      if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) depth--
      this.#at++
    } while (depth > 0)
  }

  #string(): void {
    let at = this.#at + 1
    while (this.#bytes[at] !== QUOTE) at += this.#bytes[at] === BACKSLASH ? 2 : 1
    this.#at = at + 1
  }

  #literal(): void {
    for (;;) {
      const byte = this.#bytes[this.#at] ?? SPACE
      if (byte <= SPACE || byte === COMMA || byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) return
      this.#at++
    }
  }

  /** Returns the next byte that is not whitespace. */
  #blank(): number | undefined {
    for (; (this.#bytes[this.#at] ?? QUOTE) <= SPACE; this.#at++) this.whitespaceBytes++
    return this.#bytes[this.#at]
  }
}
