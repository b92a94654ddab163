/**
 * One process for each language runs many tests at once. It reads lines of the form
 * `ID NAME buggy|mended [BROKERS]`, and answers each with `= ID passed` or `= ID ERROR`. Without
 * BROKERS it uses KAFKA_BROKERS. It ends with its input, and with the code 1 if a test failed.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Command } from '../runner/command.ts'
import {
  clientJars,
  compatFolder,
  kafkaVersion,
  python,
  SHORT_LIVED_JVM,
} from '../runner/toolchains.ts'
import { within } from '../servers/until.ts'

export type Language = 'kafkajs' | 'java' | 'python'
export type Variant = 'buggy' | 'mended'

const folder = join(compatFolder, 'bugs')

const commandLines: Record<Language, () => [string, ...string[]]> = {
  kafkajs: () => [process.execPath, join(folder, 'kafkajs/main.ts')],
  java: () => ['java', '-Xmx512m', ...SHORT_LIVED_JVM, '-cp', compileJava(), 'Main'],
  python: () => [python(), '-B', join(folder, 'python/main.py')],
}

/** Returns the class path. */
function compileJava(): string {
  const classes = mkdtempSync(join(tmpdir(), 'ottla-bugs-'))
  process.once('exit', () => rmSync(classes, { recursive: true }))
  const jars = join(clientJars(kafkaVersion), '*')
  const sources = readdirSync(join(folder, 'java')).map((name) => join(folder, 'java', name))
  const quick = SHORT_LIVED_JVM.map((option) => `-J${option}`)
  execFileSync('javac', [...quick, '-d', classes, '-cp', jars, ...sources])
  return `${classes}:${jars}`
}

export class Worker {
  readonly commandLine: readonly string[]
  private readonly command: Command
  private readonly answers: ((outcome: string) => void)[] = []

  constructor(language: Language) {
    const [program, ...parameters] = commandLines[language]()
    this.commandLine = [program, ...parameters]
    this.command = new Command(program, parameters, { keepsInput: true })
    createInterface({ input: this.command.child.stdout! }).on('line', (line) => {
      const [, id, outcome = ''] = /^= (\d+) (.*)/.exec(line) ?? []
      this.answers[Number(id)]?.(outcome)
    })
    this.command.child.once('close', () => {
      throw new Error(`the process for ${language} has ended: ${this.command.complaints}`)
    })
  }

  /** Resolves to the error of the test, or to undefined if it passes. */
  async run(name: string, variant: Variant, brokers: string): Promise<string | undefined> {
    const id = this.answers.length
    const answer = new Promise<string>((resolve) => this.answers.push(resolve))
    this.command.child.stdin?.write(`${id} ${name} ${variant} ${brokers}\n`)
    const outcome = await within('the end of the test', answer, 120_000).catch(String)
    return outcome === 'passed' ? undefined : outcome
  }
}
