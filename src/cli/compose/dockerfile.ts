import { join, posix } from 'node:path'
import type { Variable } from './interpolation.ts'
import { expand, rawWords, UNKNOWN } from './shell-words.ts'

/** A file or folder of this machine, or a text, that a container has at `target`. */
export interface Mount {
  readonly target: string
  readonly path?: string | undefined
  readonly text?: string | undefined
}

/** What the last stage of a Dockerfile says in FROM, ENV and COPY. */
export interface BuiltImage {
  readonly base: string
  readonly variables: Map<string, Variable>
  readonly copies: Mount[]
}

/** Reads the Dockerfile at `path`, which copies files from the folder `context`. */
export function builtImage(text: string, path: string, context: string): BuiltImage {
  let image: BuiltImage = { base: '', variables: new Map(), copies: [] }
  const lookup = (name: string) => image.variables.get(name)?.value
  const lines = text.split('\n')
  for (let index = 0; index < lines.length; index++) {
    const place = `${path} line ${index + 1}`
    const parts = [lines[index]!.trimEnd()]
    while (parts.at(-1)!.endsWith('\\') && ++index < lines.length) {
      parts.push(lines[index]!.trimEnd())
    }
    const [instruction = '', ...all] = rawWords(parts.join('\n')).map((it) => expand(it, lookup))
    const words = all.filter((word) => !word.startsWith('--'))
    const [first = '', ...rest] = words
    const name = instruction.toUpperCase()
    if (name === 'FROM') image = { base: first, variables: new Map(), copies: [] }
    if (name === 'ENV') {
      for (const pair of first.includes('=') ? words : [`${first}=${rest.join(' ')}`]) {
        const [key = '', ...value] = pair.split('=')
        if (!pair.includes(UNKNOWN)) image.variables.set(key, { value: value.join('='), place })
      }
    }
    if ((name === 'COPY' || name === 'ADD') && !all.some((word) => word.startsWith('--from'))) {
      const target = posix.resolve('/', words.at(-1) ?? '')
      for (const source of words.slice(0, -1)) {
        // The target is the copy itself, or the folder that gets it.
        const targets = [target, posix.join(target, posix.basename(source))]
        image.copies.push(...targets.map((each) => ({ target: each, path: join(context, source) })))
      }
    }
  }
  return image
}
