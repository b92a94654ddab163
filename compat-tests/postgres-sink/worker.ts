import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { ottlaMain } from '../servers/ottla.ts'
import type { Postgres } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'

export interface Status {
  readonly state: string
  readonly worker_id: string
  readonly trace?: string
}

const MAX_LOG = 20_000

export function sinkTo(server: Postgres, database: string): Record<string, string> {
  return {
    'connector.class': 'io.debezium.connector.jdbc.JdbcSinkConnector',
    'connection.url': `jdbc:postgresql://${server.host}:${server.port}/${database}`,
    'connection.username': server.user,
    'connection.password': server.password,
  }
}

/** `ottla connect`, in a process group with the processes of its connectors. */
export class Worker {
  readonly port: number
  log = ''
  readonly #broker: string
  readonly #main: string
  #child: ChildProcess | undefined
  /** Also of earlier starts, whose connectors may have outlived them. */
  readonly #groups: number[] = []

  constructor(broker: string, port: number, main = ottlaMain) {
    this.#broker = broker
    this.#main = main
    this.port = port
    process.once('exit', this.#endAll)
  }

  static async start(broker: string): Promise<Worker> {
    const worker = new Worker(broker, await freePort())
    await worker.start()
    return worker
  }

  get pid(): number {
    return this.#child?.pid ?? 0
  }

  async start(): Promise<void> {
    const words = [this.#main, 'connect', '-b', this.#broker, '--port', `${this.port}`]
    const child = spawn(process.execPath, words, { detached: true })
    this.#child = child
    if (child.pid !== undefined) this.#groups.push(child.pid)
    let isReady = false
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        this.log = (this.log + chunk).slice(-MAX_LOG)
        isReady ||= `${chunk}`.includes('Connect worker for')
      })
    }
    await until('the worker is ready', () => {
      if (child.exitCode !== null) throw new Error(`the worker has ended:\n${this.log}`)
      return isReady
    })
  }

  async call<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    const response = await fetch(`http://127.0.0.1:${this.port}${path}`, {
      method,
      headers: { 'content-type': 'application/json', connection: 'close' },
      ...(body && { body: JSON.stringify(body) }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`)
    return JSON.parse(text || 'null')
  }

  /** The task of each connector. Throws if one has failed. */
  async tasks(): Promise<Map<string, Status | undefined>> {
    type All = Record<string, { status: { tasks: Status[] } }>
    const all = await this.call<All>('GET', '/connectors?expand=status')
    const tasks = new Map(Object.entries(all).map(([name, each]) => [name, each.status.tasks[0]]))
    for (const [name, task] of tasks) {
      if (task?.state === 'FAILED') throw new Error(`${name} has failed: ${task.trace}`)
    }
    return tasks
  }

  /** The processes of its connectors. */
  children(): number[] {
    const text = readFileSync(`/proc/${this.pid}/task/${this.pid}/children`, 'utf8')
    return text.split(' ').flatMap((pid) => Number(pid) || [])
  }

  /** To it and its connectors, as when their machine stops. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (this.pid !== 0) process.kill(-this.pid, signal)
  }

  /** Only the worker's own process: its connectors must notice. */
  async kill(): Promise<void> {
    if (this.#child?.kill('SIGKILL')) await once(this.#child, 'exit')
  }

  async dispose(): Promise<void> {
    const killed = this.kill()
    this.#endAll()
    await killed
  }

  readonly #endAll = (): void => {
    process.off('exit', this.#endAll)
    for (const group of this.#groups.splice(0)) killIfThere(-group)
  }
}

export function killIfThere(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error
  }
}
