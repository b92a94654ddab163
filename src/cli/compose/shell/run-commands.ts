// Follows the commands of a service. The interpreter is loaded only if one of them is a script.
import { posix } from 'node:path'
import { innerCommand, mayMakeTopics, WRAPPER } from './programs.ts'
import { type GivenFiles, ScriptRun, type ScriptWorld, SHELL, speaksOfChanges } from './script.ts'
import type { Shell } from './shell.ts'

/** The words of a command in a Compose file. */
export interface CommandLine {
  readonly words: readonly string[]
  readonly place: string
  /** Whether it is a health check, which may fail. */
  readonly isCheck?: boolean
}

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
  for (const { words, place, isCheck = false } of lines) {
    const [first] = words
    if (first === undefined) continue
    const line = words.join(' ')
    const isGiven = (word: string) => files.file(posix.resolve(cwd, word)) !== undefined
    // Most health checks are shell commands, and few of them set anything up.
    if (isCheck && !speaksOfChanges(line) && !line.split(/[\s;&|]/).some(isGiven)) continue
    run.isSetup ||= speaksOfChanges(line)
    const program = posix.basename(first)
    const isScript =
      SHELL.test(program) ||
      WRAPPER.test(program) ||
      /\.sh$|=/.test(program.replace(/^kafka-.*/, '')) ||
      isGiven(first) ||
      innerCommand(words.slice(1)).length > 0
    if (isScript) {
      shell ??= new (await import('./shell.ts')).Shell(run, files, variables, world)
      await shell.run(words, place, cwd, isCheck)
      continue
    }
    const command = { program, words, place }
    run.commands.push(command)
    if (world.tool(command) === undefined && mayMakeTopics(words)) {
      run.isSetup = true
      run.doubts.set(place, `${program.trim().split(/\s/, 1)[0]} is not run`)
    }
  }
  return run
}
