// Follows the commands of a service. The interpreter is loaded only if there are any.
import { posix } from 'node:path'
import {
  type CommandLine,
  type GivenFiles,
  ScriptRun,
  type ScriptWorld,
  speaksOfChanges,
} from './script.ts'
import type { Shell } from './shell.ts'

export interface ScriptedService {
  readonly files: GivenFiles
  readonly variables: Readonly<Record<string, string>>
  readonly cwd: string
}

export async function runCommands(
  lines: readonly CommandLine[],
  { files, variables, cwd }: ScriptedService,
  world: ScriptWorld,
): Promise<ScriptRun> {
  const run = new ScriptRun()
  let shell: Shell | undefined
  for (const line of lines) {
    const text = line.words.join(' ')
    const isGiven = (word: string) => files.file(posix.resolve(cwd, word)) !== undefined
    // Most health checks are shell commands, and few of them set anything up.
    const isIdle = line.isCheck && !speaksOfChanges(text) && !text.split(/[\s;&|]/).some(isGiven)
    if (line.words.length === 0 || isIdle) continue
    shell ??= new (await import('./shell.ts')).Shell(run, files, variables, world)
    shell.follow(line, cwd)
  }
  return run
}
