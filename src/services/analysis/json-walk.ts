// Visits the fields of JSON that is known to be valid, by their positions in its bytes.
import { JsonTokenizer, type Token } from '../../base/json/json-tokenizer.ts'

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

/** The visitor limits the depth, by returning no node. */
export function walkJson<Node>(bytes: Buffer, root: Node, visitor: Visitor<Node>): Layout {
  const tokens = new JsonTokenizer(bytes, bytes.length)
  let nameBytes = 0
  const rest = (first: Token, parent: Node | undefined): void => {
    if (first !== 'object' && first !== 'array') return
    if (parent === undefined) tokens.skipTo(tokens.depth - 1)
    else
      for (let token = tokens.next(); token !== 'close'; token = tokens.next()) field(token, parent)
  }
  const field = (first: Token, parent: Node): void => {
    const from = tokens.start
    const name = first === 'name' ? bytes.toString('latin1', from, tokens.at) : undefined
    if (name !== undefined) nameBytes += name.length + 1
    const node = name === undefined ? visitor.item(parent) : visitor.member(parent, name)
    const token = name === undefined ? first : tokens.next()
    const valueStart = tokens.start
    rest(token, node)
    if (node !== undefined) visitor.field(node, from, valueStart, tokens.at)
  }
  rest(tokens.next(), root)
  // The layout at the end counts too.
  tokens.hasMore()
  return { nameBytes, whitespaceBytes: tokens.layoutBytes }
}
