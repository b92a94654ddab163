import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { compatFolder, platformaticModules, python, SHORT_LIVED_JVM } from '../runner/toolchains.ts'

/** Gets the first word and the rest of each line that a job prints. */
export type Listener = (word: string, rest: string) => void

export const BILLING = { group: 'billing', topic: 'orders' }

/**
 * A process that runs several jobs at once. It reads `start ID SERVERS MODE GROUP TOPIC` and
 * `stop ID`, and begins each line that it prints with the ID of a job. A job that fails prints
 * `error TEXT`.
 */
export class JobProcess {
  private readonly child
  private readonly listeners = new Map<string, Listener>()
  private failure: string | undefined

  constructor(command: string, parameters: readonly string[], environment = {}) {
    const env = { ...process.env, ...environment }
    this.child = spawn(command, parameters, { stdio: ['pipe', 'pipe', 'inherit'], env })
    createInterface({ input: this.child.stdout }).on('line', (line) => {
      const [id = '', word = '', ...rest] = line.split(' ')
      this.listeners.get(id)?.(word, rest.join(' '))
    })
    // A write fails only if the process has ended, which its jobs learn below.
    this.child.stdin.on('error', () => undefined)
    this.child.on('close', (code, signal) => {
      this.failure = `the process ended with ${signal ?? code}`
      for (const listener of this.listeners.values()) listener('error', this.failure)
    })
  }

  /** Starts a job, and returns the function that asks it to stop. */
  start(servers: string, mode: string, listener: Listener, { group, topic } = BILLING): () => void {
    const id = String(this.listeners.size)
    this.listeners.set(id, listener)
    if (this.failure !== undefined) listener('error', this.failure)
    this.child.stdin.write(`start ${id} ${servers} ${mode} ${group} ${topic}\n`)
    return () => void this.child.stdin.write(`stop ${id}\n`)
  }

  end(): void {
    this.listeners.clear()
    this.child.kill('SIGKILL')
  }
}

const here = (name: string) => join(compatFolder, 'chaos', name)

export const inJava = (file: string, jars: string) =>
  new JobProcess('java', [...SHORT_LIVED_JVM, '-cp', join(jars, '*'), here(file)])

export const inPython = (file: string, client: string) =>
  new JobProcess(python(), ['-B', here(file), client])

export function inNode(file: string, client: string): JobProcess {
  return new JobProcess(process.execPath, [here(file), client], {
    CLIENT_MODULES: platformaticModules(),
  })
}
