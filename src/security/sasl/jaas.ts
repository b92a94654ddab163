/** A login module of a JAAS configuration, with its options. */
export interface JaasEntry {
  /** Java class name. Only the last part matters. */
  readonly loginModule: string
  readonly options: ReadonlyMap<string, string>
}

export class JaasError extends Error {
  override readonly name = 'JaasError'
}

const CONTROL_FLAGS = new Set(['required', 'requisite', 'sufficient', 'optional'])
const MAX_TEXT_LENGTH = 1024 * 1024

/** Parses the value of `sasl.jaas.config`: entries without a context. Throws `JaasError`. */
export function parseJaas(text: string): JaasEntry[] {
  const tokens = new Tokens(text)
  const entries: JaasEntry[] = []
  while (!tokens.isAtEnd) entries.push(entry(tokens))
  return entries
}

/** Parses a JAAS file, which consists of contexts: `Context { entries };`. Throws `JaasError`. */
export function parseJaasFile(text: string): ReadonlyMap<string, readonly JaasEntry[]> {
  const tokens = new Tokens(text)
  const contexts = new Map<string, readonly JaasEntry[]>()
  while (!tokens.isAtEnd) {
    const name = tokens.word()
    tokens.expect('{')
    const entries: JaasEntry[] = []
    while (!tokens.skip('}')) entries.push(entry(tokens))
    tokens.skip(';')
    contexts.set(name, entries)
  }
  return contexts
}

function entry(tokens: Tokens): JaasEntry {
  const loginModule = tokens.word()
  const flag = tokens.word()
  if (!CONTROL_FLAGS.has(flag.toLowerCase())) {
    throw new JaasError(`needs required after ${loginModule}`)
  }
  const options = new Map<string, string>()
  while (!tokens.skip(';')) {
    // The last semicolon is often missing. This is accepted, because it is unambiguous.
    if (tokens.isAtEnd) break
    const key = tokens.word()
    tokens.expect('=')
    options.set(key, tokens.word())
  }
  return { loginModule, options }
}

interface Token {
  readonly text: string
  readonly quoted: boolean
}

class Tokens {
  readonly #tokens: readonly Token[]
  #position = 0

  constructor(text: string) {
    this.#tokens = tokensOf(text)
  }

  get isAtEnd(): boolean {
    return this.#position >= this.#tokens.length
  }

  word(): string {
    const token = this.#tokens[this.#position++]
    if (token === undefined) throw new JaasError('ends too early')
    if (!token.quoted && /^[{};=]$/.test(token.text)) {
      throw new JaasError(`has ${token.text} instead of a word`)
    }
    return token.text
  }

  expect(sign: string): void {
    if (!this.skip(sign)) throw new JaasError(`lacks a ${sign}`)
  }

  skip(sign: string): boolean {
    const token = this.#tokens[this.#position]
    if (token === undefined || token.quoted || token.text !== sign) return false
    this.#position++
    return true
  }
}

/**
 * Splits the text into words, quoted strings (with backslash escapes) and signs. Three kinds of
 * comments are skipped.
 */
function tokensOf(text: string): Token[] {
  if (text.length > MAX_TEXT_LENGTH) throw new JaasError('is too long')
  if (text.includes('\0')) throw new JaasError('is not UTF-8 text; save it in that encoding')
  const pattern =
    /\s+|\/\/[^\r\n]*|#[^\r\n]*|"((?:\\[\s\S]|[^"\\])*)"|'((?:\\[\s\S]|[^'\\])*)'|([{};=])|([^\s{};="']+)/y
  const tokens: Token[] = []
  const lastEnd = text.lastIndexOf('*/')
  while (pattern.lastIndex < text.length) {
    // An unclosed `/*` counts as a word. `lastEnd` detects that without searching the text again.
    if (text.startsWith('/*', pattern.lastIndex) && lastEnd >= pattern.lastIndex + 2) {
      pattern.lastIndex = text.indexOf('*/', pattern.lastIndex + 2) + 2
      continue
    }
    const match = pattern.exec(text)
    if (match === null) throw new JaasError('has a quote that does not end')
    const [, double, single, sign, word] = match
    const quoted = double ?? single
    if (quoted !== undefined) tokens.push({ text: unescaped(quoted), quoted: true })
    else if (sign !== undefined) tokens.push({ text: sign, quoted: false })
    else if (word !== undefined) tokens.push({ text: word, quoted: false })
  }
  return tokens
}

/**
 * Escape sequences of Java's StreamTokenizer. A backslash before any other character is dropped.
 */
const ESCAPES: ReadonlyMap<string, string> = new Map([
  ['a', '\x07'],
  ['b', '\b'],
  ['f', '\f'],
  ['n', '\n'],
  ['r', '\r'],
  ['t', '\t'],
  ['v', '\v'],
])

function unescaped(text: string): string {
  return text.replace(
    /\\(?:([0-3][0-7]{0,2}|[4-7][0-7]?)|([\s\S]))/g,
    (_, octal: string | undefined, character: string) =>
      octal === undefined
        ? (ESCAPES.get(character) ?? character)
        : String.fromCharCode(Number.parseInt(octal, 8)),
  )
}
