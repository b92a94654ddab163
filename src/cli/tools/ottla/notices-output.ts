import type { Notice } from '../../../services/notices/notice.ts'
import { facts, type Output } from './output.ts'

/** Returns the text of a paragraph for each notice, after an empty line. */
export function noticesText(
  notices: readonly (Omit<Notice, 'kind'> & { readonly kind: string })[] = [],
): Output['text'] {
  const paragraphs = notices.map(({ severity, kind, text, remedy, until }) =>
    facts(`${severity} (${kind}): ${text.replace(/\s+/g, ' ')}`, [
      ...remedy.map((command, at) => [at === 0 ? 'remedy' : '', command] as const),
      ['ends when', until],
    ]),
  )
  return (style) => paragraphs.map(({ text }) => `\n${text(style)}`).join('')
}
