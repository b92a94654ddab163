/**
 * A command line that bash passes to a completion. Bash gives it as typed and inserts the reply
 * unchanged, so this file unquotes and quotes. Nothing is expanded or run.
 */
export interface BashLine {
  /** The words without their quotes. The last one is being typed, and may be empty. */
  readonly words: readonly string[]
  /** The quote that is open at the end. */
  readonly quote: '' | "'" | '"'
  /** Whether the line ends with a backslash, as the common start of two names may. */
  readonly isEscaping: boolean
}

export function parseBashLine(line: string): BashLine {
  const words: string[] = []
  let word: string | undefined
  let quote: BashLine['quote'] = ''
  let isEscaping = false
  for (const character of line) {
    if (isEscaping) {
      const staysLiteral = quote === '"' && !/["$`\\]/.test(character)
      word = `${word ?? ''}${staysLiteral ? '\\' : ''}${character}`
      isEscaping = false
    } else if (character === '\\' && quote !== "'") {
      isEscaping = true
    } else if (character === quote) {
      quote = ''
    } else if (quote === '' && (character === "'" || character === '"')) {
      quote = character
      word ??= ''
    } else if (quote === '' && /[ \t\n]/.test(character)) {
      if (word !== undefined) words.push(word)
      word = undefined
    } else {
      word = (word ?? '') + character
    }
  }
  return { words: [...words, word ?? ''], quote, isEscaping }
}

/**
 * Returns what bash has to put in the place of `replaced`, the end of the line from the last `=`,
 * `:`, space or open quote, so that the last word becomes `word`.
 */
export function bashReply({ words, quote, isEscaping }: BashLine, replaced: string, word: string) {
  const rest = word.slice(words.at(-1)?.length)
  const reply = (isEscaping ? replaced.slice(0, -1) : replaced) + quoted(rest, quote)
  // Bash closes an open quote, unless the reply ends with one.
  return quote !== '' && reply.endsWith(quote) ? reply + quote : reply
}

function quoted(text: string, quote: BashLine['quote']): string {
  if (quote === "'") return text.replaceAll("'", "'\\''")
  if (quote === '"') return text.replace(/["$`\\]/g, '\\$&').replaceAll('!', '"\\!"')
  return text.replace(/[^\w@%+=:,./\u0080-\uffff-]/g, '\\$&')
}
