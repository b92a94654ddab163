import { codeBlocks } from './markdown.ts'

/** What a page tells its reader to do. */
export type Step =
  | { readonly file: string; readonly content: string }
  /** `output` is undefined if the page does not show it. */
  | { readonly command: string; readonly output?: string }

/**
 * Reads the code blocks of a page. `js` is a file, named by a comment in its first line. `sh` has
 * a command in each line. `console` has commands after `$ `, each followed by its output.
 */
export function stepsOf(page: string): Step[] {
  return codeBlocks(page).flatMap(({ language, lines }): Step[] => {
    const text = `${lines.join('\n')}\n`
    const file = /^\/\/ ([\w.-]+)\n/.exec(text)?.[1]
    if (language === 'js' && file !== undefined) return [{ file, content: text }]
    if (language === 'sh') return lines.map((command) => ({ command }))
    if (language === 'console' && text.startsWith('$ ')) {
      return [...text.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm)].map(([, command, output]) => ({
        command: command!,
        output: output!,
      }))
    }
    throw new Error(`this code block cannot be run:\n${text}`)
  })
}
