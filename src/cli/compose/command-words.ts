const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t' }

/**
 * Splits a `command` that is one text, as Compose does. No shell is involved: a backslash keeps the
 * end of a line, and the command ends at the first `;`, `&`, `|`, `<` or `>` without quotes.
 */
export function commandWords(text: string): string[] {
  const words: string[] = []
  let word: string | undefined
  /** The character that closes the quote, or the `$(…)`, that is open. */
  let closing = ''
  for (let index = 0; index < text.length; index++) {
    const character = text[index]!
    const isQuote = character === '"' || character === "'"
    if (character === '\\' && closing !== "'") {
      const next = text[++index] ?? ''
      word = (word ?? '') + (ESCAPES[next] ?? next)
    } else if (closing !== '') {
      if (character !== closing || !isQuote) word += character
      if (character === closing) closing = ''
    } else if (' \t\r\n'.includes(character)) {
      if (word !== undefined) words.push(word)
      word = undefined
    } else if (';&|<>'.includes(character)) {
      // The number in `2>` is part of the redirection.
      if (character === '>' && /^\d+$/.test(word ?? '')) word = undefined
      break
    } else {
      if (isQuote || character === '`') closing = character
      else if (character === '(' && text[index - 1] === '$') closing = ')'
      word = (word ?? '') + (isQuote ? '' : character)
    }
  }
  return word === undefined ? words : [...words, word]
}
