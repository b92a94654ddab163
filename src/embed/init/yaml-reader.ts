// The trees of the package `yaml` take a hundred times the memory of their text. So the finished
// items of open lists and maps are taken from its parser piece by piece, and kept as small values.
import {
  Composer,
  CST,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  Lexer,
  LineCounter,
  Parser,
  type Scalar,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml'
import {
  Alias,
  Anchored,
  Collection,
  Digits,
  MAX_DEPTH,
  MERGE,
  type Refuse,
  type Reserve,
  TOO_DEEP,
} from './yaml-values.ts'

const PIECE_CHARACTERS = 16 * 1024
/** The package's check of keys takes quadratic time, and would not see across pieces. */
const OPTIONS = { merge: true, uniqueKeys: false, keepSourceTokens: true }
/** The most memory that the package needs to compose a token, a line, and a quoted character. */
const BYTES = { token: 1_024, blankToken: 64, line: 200, quoted: 40 }
const MAX_SHARED_KEYS = 10_000
const HEX_DIGITS: Readonly<Record<string, number>> = { x: 2, u: 4, U: 8 }
const REASONS: Readonly<Record<string, string>> = {
  'Alias cannot be an empty string': "a * needs quotes, as in '*'",
  'Plain value cannot start with reserved character `':
    'remove a ``` of Markdown, or quote the text',
}

type CollectionToken = CST.BlockMap | CST.BlockSequence | CST.FlowCollection

/** The items of a list or map that are read so far. */
interface Items {
  readonly line: number
  readonly items: unknown[]
  readonly lines: number[]
  readonly keys: Set<unknown>
}

/** Reads one YAML text. It leaves aliases and merge keys as they are written. */
export class YamlReader {
  /** The number of values that were read. */
  count = 0
  readonly #lines = new LineCounter()
  readonly #parser = new Parser(this.#lines.addNewLine)
  readonly #directives: CST.Token[] = []
  readonly #taken = new WeakMap<CST.Token, Items>()
  /** The texts for which the parser has got blanks, by their offsets. */
  readonly #longTexts = new Map<number, string>()
  /** Records mostly have the same keys, which then share their memory. */
  readonly #keys = new Map<string, string>()
  readonly #refuse: Refuse
  readonly #reserve: Reserve

  constructor(refuse: Refuse, reserve: Reserve) {
    this.#refuse = refuse
    this.#reserve = reserve
    this.#lines.addNewLine(0)
  }

  read(text: string): unknown {
    const tokens: CST.Token[] = []
    let hasDocument = false
    for (const token of this.#tokensOf(text)) {
      if (token.type === 'directive' && !hasDocument) this.#directives.push(token)
      if (token.type === 'document' && hasDocument) {
        this.#composed(tokens)
        this.#refuse(this.#lineAt(token.offset), 'a second document begins')
      }
      hasDocument ||= token.type === 'document'
      if (!/^(space|newline|comment)$/.test(token.type)) tokens.push(token)
      if (token.type === 'error') break
    }
    return this.#valueOf(this.#composed(tokens))
  }

  *#tokensOf(text: string): Generator<CST.Token> {
    const parser = this.#parser
    let [pieceEnd, heldBytes, previous] = [PIECE_CHARACTERS, 0, '']
    for (const lexeme of new Lexer().lex(text)) {
      const end = parser.offset + lexeme.length
      const isLong = lexeme.length > PIECE_CHARACTERS
      yield* parser.next(isLong ? this.#standInFor(lexeme, previous) : lexeme)
      // The stack also has the document, and the value that is being read.
      if (parser.stack.length > MAX_DEPTH + 3) this.#refuse(this.#lineAt(end), TOO_DEEP)
      const isBlank = ' \t\n#'.includes(lexeme.charAt(0))
      if (!isBlank && !lexeme.startsWith('&')) previous = lexeme
      heldBytes += isBlank ? BYTES.blankToken : BYTES.token
      if (end < pieceEnd) continue
      pieceEnd = end + PIECE_CHARACTERS
      this.#reserve(this.#lineAt(end), heldBytes)
      for (const token of parser.stack) {
        if (!CST.isCollection(token) || token.items.length < (isFlow(token) ? 3 : 2)) continue
        this.#takeFinished(token)
        heldBytes = 0
      }
    }
    yield* parser.end()
  }

  /**
   * Returns what the parser gets for a long token.
   * The package builds a text in double quotes letter by letter, but a run of blanks in one step.
   */
  #standInFor(lexeme: string, previous: string): string {
    const { offset } = this.#parser
    const line = this.#lineAt(offset)
    let lines = 0
    for (let at = lexeme.indexOf('\n'); at !== -1; at = lexeme.indexOf('\n', at + 1)) lines++
    const isQuoted = lexeme.startsWith('"') && previous !== CST.SCALAR
    const hasTag = previous.startsWith('!') && previous !== '!!str'
    this.#reserve(
      line,
      lines * BYTES.line + lexeme.length * (isQuoted && hasTag ? BYTES.quoted : 4),
    )
    if (!isQuoted || hasTag) return lexeme
    for (let at = lexeme.indexOf('\n'); at !== -1; at = lexeme.indexOf('\n', at + 1)) {
      this.#lines.addNewLine(offset + at + 1)
    }
    const parts = quotedParts(lexeme).map(({ start, source }) => {
      const part = {
        type: 'double-quoted-scalar',
        offset: offset + start,
        indent: 0,
        source,
      } as const
      const refuse = (at: number, _: string, why: string) => this.#refuse(this.#lineAt(at), why)
      return flattened(CST.resolveAsScalar(part, true, refuse).value)
    })
    this.#longTexts.set(offset, parts.join(''))
    return `"${' '.repeat(lexeme.length - 2)}"`
  }

  /** Moves all items but the last out of a collection that the parser has open. */
  #takeFinished(token: CollectionToken): void {
    const { offset } = token
    const piece = { ...token }
    Object.assign(piece, { items: token.items.splice(0, token.items.length - 1) })
    if (isFlow(token)) {
      const isList = token.start.source === '['
      const [type, source] = isList ? ['flow-seq-end', ']'] : ['flow-map-end', '}']
      Object.assign(piece, { end: [{ type, source, offset, indent: 0 }] })
      // The remaining item begins with a comma, so another one must stand before it.
      const key = { type: 'scalar', source: '_', offset, indent: token.indent } as const
      token.items.unshift({ start: [], key, sep: [] })
    } else {
      // The length of a first key is measured from here.
      const [rest] = token.items
      token.offset = (rest?.start[0] ?? rest?.key ?? rest?.sep?.[0])?.offset ?? offset
    }
    const start: CST.SourceToken[] = [
      { type: 'doc-start', source: '---', offset, indent: 0 },
      { type: 'newline', source: '\n', offset, indent: 0 },
    ]
    const closing = new Parser()
    closing.stack.push({ type: 'document', offset, start }, piece)
    const node = this.#composed([...this.#directives, ...closing.end()])
    if (isCollection(node)) this.#taken.set(token, this.#itemsOf(node, this.#taken.get(token)))
  }

  #composed(tokens: readonly CST.Token[]): unknown {
    const [document] = new Composer(OPTIONS).compose(tokens, true)
    const fault = document?.errors[0] ?? document?.warnings[0]
    if (fault === undefined) return document?.contents
    this.#refuse(this.#lineAt(fault.pos[0]), REASONS[fault.message] ?? fault.message)
  }

  #valueOf(node: unknown, isKey = false): unknown {
    this.count++
    if (isAlias(node)) return new Alias(node.source, this.#lineOf(node))
    if (isPair(node)) {
      const items = [this.#valueOf(node.key, true), this.#valueOf(node.value)]
      return new Collection(true, items, this.#lineOf(node))
    }
    if (!isScalar(node) && !isCollection(node)) return null
    const value = isScalar(node) ? this.#scalarOf(node, isKey) : this.#collectionOf(node)
    return node.anchor === undefined ? value : new Anchored(node.anchor, value)
  }

  /** A key is always the text that is written. */
  #scalarOf({ value, source = '', type, range }: Scalar, isKey: boolean): unknown {
    const long = type === 'QUOTE_DOUBLE' ? this.#longTexts.get(range?.[0] ?? -1) : undefined
    if (long !== undefined) return long
    if (isKey) {
      if (typeof value === 'symbol' || (type === 'PLAIN' && source === '<<')) return MERGE
      if (this.#keys.size === MAX_SHARED_KEYS) this.#keys.clear()
      return this.#keys.getOrInsertComputed(flattened(source), () => source)
    }
    if (typeof value === 'string') return flattened(value)
    return typeof value === 'number' && `${value}` !== source ? new Digits(source, value) : value
  }

  #collectionOf(node: YAMLMap | YAMLSeq): Collection {
    const taken = node.srcToken && this.#taken.get(node.srcToken)
    const { line, items, lines } = this.#itemsOf(node, taken)
    if (node.tag === 'tag:yaml.org,2002:omap') {
      const all = items.flatMap((item) => (item instanceof Collection ? item.items : [item, null]))
      return new Collection(true, all, line)
    }
    // An array that has grown has spare room, and a copy has none.
    const tight = <Item>(array: Item[]) => (taken ? array : array.slice())
    const isOneLine = lines[0] === lines.at(-1)
    return new Collection(isMap(node), tight(items), isOneLine ? (lines[0] ?? line) : tight(lines))
  }

  /** Adds the items of a node to those that were taken from its token before. */
  #itemsOf(node: YAMLMap | YAMLSeq, taken: Items | undefined): Items {
    const all = taken ?? { line: this.#lineOf(node), items: [], lines: [], keys: new Set() }
    for (const item of node.items.slice(taken && node.flow ? 1 : 0)) {
      const line = this.#lineOf(item)
      if (isMap(node) && isPair(item)) {
        const { key } = item
        const name = isScalar(key) && !this.#longTexts.has(key.range?.[0] ?? -1) ? key.value : key
        if (all.keys.has(name)) this.#refuse(line, 'Map keys must be unique')
        all.keys.add(name)
        all.items.push(this.#valueOf(key, true), this.#valueOf(item.value))
        all.lines.push(line, line)
      } else {
        all.items.push(this.#valueOf(item))
        all.lines.push(line)
      }
    }
    // An array grows by half, and the old one lives until it is copied.
    if (taken) this.#reserve(all.lines.at(-1) ?? 1, 12 * all.items.length + 40 * all.keys.size)
    return all
  }

  #lineOf(item: unknown): number {
    const node = isPair(item) ? item.key : item
    if (!isNode(node)) return 1
    const taken = node.srcToken && this.#taken.get(node.srcToken)
    return taken?.line ?? this.#lineAt(node.range?.[0] ?? 0)
  }

  #lineAt(offset: number): number {
    return this.#lines.linePos(offset).line
  }
}

function isFlow(token: CollectionToken): token is CST.FlowCollection {
  return token.type === 'flow-collection'
}

/** Cuts a text in double quotes into several, but never inside an escape or a run of blanks. */
function quotedParts(quoted: string): { start: number; source: string }[] {
  const parts = []
  let start = 0
  for (let at = 1; at < quoted.length - 1; at++) {
    if (at - start > PIECE_CHARACTERS && !' \t\n'.includes(quoted.charAt(at))) {
      parts.push({ start, source: `"${quoted.slice(start + 1, at)}"` })
      start = at - 1
    }
    if (quoted[at] === '\\') at += 1 + (HEX_DIGITS[quoted.charAt(at + 1)] ?? 0)
  }
  return [...parts, { start, source: `"${quoted.slice(start + 1)}` }]
}

/** V8 keeps a text that was built with `+` as all its parts, until native code reads it. */
function flattened(text: string): string {
  Buffer.byteLength(text)
  return text
}
