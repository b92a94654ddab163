import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { root } from '../repository/sources.ts'
import { readPage } from './markdown.ts'
import { ShellCommand } from './shell.ts'
import { stepsOf } from './steps.ts'

const commands = stepsOf(readPage('examples/README.md')).filter((step) => 'command' in step)

describe('examples/README.md', () => {
  it('has a command for each example that needs no server', () => {
    const folders = readdirSync(join(root, 'examples')).filter((name) => name !== 'README.md')
    const isRun = (name: string) =>
      commands.some((step) => step.command.includes(`examples/${name}`))
    // These need PostgreSQL, NestJS, Go, Python or Java. Suites of compat-tests run them.
    expect(folders.filter((name) => !isRun(name))).toEqual([
      'cdc',
      'go-test',
      'nestjs',
      'pytest',
      'replace-kafka',
      'spring',
    ])
  })

  for (const { command, output } of commands) {
    it(command, async () => {
      // Rejects if the command fails.
      const printed = await new ShellCommand(command, root).output()
      if (output !== undefined) expect(printed).toBe(output)
    })
  }
})
