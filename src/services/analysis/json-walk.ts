// Visits the fields of JSON that is known to be valid, by their positions in its bytes.
import { JsonTokenizer, type Token } from '../../base/json/json-tokenizer.ts'

export interface Visitor<Node> {
  /** Returns the node of a member, or undefined to skip its content. `name` keeps its quotes. */
  member(parent: Node, name: string): Node | undefined
  item(parent: Node): Node | undefined
  /** Called for a field after its children. `from` is where its name, or else its value, begins. */
  field(node: Node, from: number, valueStart: number, end: number): void
}

export interface Layout {
  nameBytes: number
  whitespaceBytes: number
}

/** Visits all fields of valid JSON. The visitor limits the depth, by returning no node. */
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
  // This call counts the whitespace after the value.
  tokens.hasMore()
  return { nameBytes, whitespaceBytes: tokens.layoutBytes }
}
