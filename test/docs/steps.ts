import { codeBlocks } from './markdown.ts'

/** What a page tells its reader to do. */
export type Step =
  | { readonly file: string; readonly content: string }
  /** `output` is undefined if the page does not show it. */
  | { readonly command: string; readonly output?: string }

/** Tests replace it with the address of their own broker. */
export const USUAL_ADDRESS = '127.0.0.1:9092'

function refuse(text: string): never {
  throw new Error(`this code block cannot be run:\n${text}`)
}

/**
 * Reads the code blocks of a page. A file is named by a comment in its first line. `sh` has a
 * command in each line. `console` has commands after `$ `, each followed by its output. Diagrams are
 * skipped, and `other` gets any other block.
 */
export function stepsOf(page: string, other: (text: string) => Step[] = refuse): Step[] {
  return codeBlocks(page).flatMap(({ language, lines }): Step[] => {
    const text = `${lines.join('\n')}\n`
    const file = /^(?:\/\/|#|--) ([\w.-]+\.\w+)\n/.exec(text)?.[1]
    if (file !== undefined) return [{ file, content: text }]
    if (language === 'sh') return lines.map((command) => ({ command }))
    if (language === 'console' && text.startsWith('$ ')) {
      return [...text.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm)].map(([, command, output]) => ({
        command: command!,
        output: output!,
      }))
    }
    return language === 'mermaid' ? [] : other(text)
  })
}
