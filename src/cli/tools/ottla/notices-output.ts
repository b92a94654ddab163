import type { Parts } from '../../../services/notices/notice.ts'
import { facts, type Output } from './output.ts'

/** Returns the text of a paragraph for each notice, after an empty line. */
export function noticesText(
  notices: readonly (Parts & { readonly kind: string; readonly severity: string })[] = [],
): Output['text'] {
  const paragraphs = notices.map(
    ({ severity, kind, text, remedy = [], choices = [], page, until }) =>
      facts(`${severity} (${kind}): ${text.replace(/\s+/g, ' ')}`, [
        // A server that names no page has commands that may destroy data.
        ...(page ? remedy : []).map((command) => ['remedy', command] as const),
        ...choices.map((choice, at) => [at === 0 ? 'choices' : '', choice] as const),
        ['ends when', until],
        ...(page && severity !== 'info' ? [['see', page] as const] : []),
      ]),
  )
  return (style) => paragraphs.map(({ text }) => `\n${text(style)}`).join('')
}
