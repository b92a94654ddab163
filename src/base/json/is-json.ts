import { JsonFault, JsonTokenizer } from './json-tokenizer.ts'

/** Up to this length, `JSON.parse` is the faster check, and no content can make it slow. */
const MAX_BUILT_LENGTH = 64 * 1024

/** Reports whether the text is one JSON value, of any size and depth. */
export function isJson(text: string): boolean {
  try {
    if (text.length <= MAX_BUILT_LENGTH) return JSON.parse(text) !== undefined
    const tokens = JsonTokenizer.ofText(text, text.length)
    if (text.startsWith('\ufeff') || tokens.next() === 'end') return false
    tokens.skipTo(0)
    return !tokens.hasMore()
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof JsonFault) return false
    throw error
  }
}
