import { execFileSync } from 'node:child_process'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Compiles a file of bench/ into `folder`, and returns the path of the program. */
export function compileC(file: string, folder: string, library?: string): string {
  const program = join(folder, basename(file, '.c'))
  const source = fileURLToPath(new URL(file, import.meta.url))
  const options = [
    '-std=gnu23',
    '-O2',
    '-o',
    program,
    source,
    ...(library ? [`-l${library}`] : []),
    '-pthread',
  ]
  try {
    execFileSync('gcc', options, { stdio: ['ignore', 'ignore', 'inherit'] })
  } catch (cause) {
    throw new Error(`${file} needs gcc${library ? ` and lib${library}-dev` : ''}`, { cause })
  }
  return program
}
