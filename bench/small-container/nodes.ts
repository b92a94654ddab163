import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { freePort } from '../../compat-tests/servers/readiness.ts'
import { pause } from '../measuring.ts'
import { Cgroup } from './cgroup.ts'

export const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url))

export interface Place {
  readonly mib: number
  /** The image of the containers, or the parent of the cgroups. Without either, nodes are told their bound. */
  readonly image: string | undefined
  readonly cgroup: string | undefined
  /** The checkout whose build runs. */
  readonly checkout: string
  /** No more is added to a node once its anonymous memory and the kernel's have reached this. */
  readonly stopMib: number
  /** Has the data, and `key.pem` with a key and a certificate for 127.0.0.1. */
  readonly folder: string
}

export interface NodeOptions {
  readonly count?: number
  readonly isInMemory?: boolean
  readonly hasSlowDisk?: boolean
}

/** One node, whose memory is watched over all its starts. */
export class WatchedNode {
  /** The peaks of resident memory, and of its part that is not the files of the program. */
  residentMib = 0
  anonymousMib = 0
  /** The peaks of what waits in the kernel for its sockets, and of that with resident memory. */
  socketsMib = 0
  totalMib = 0
  /** The peak of what the kernel cannot take back: anonymous memory and sockets. */
  pinnedMib = 0
  /** Resident memory, and the kernel's if a cgroup tells it, at the first refusal. */
  refusedAtMib: number | undefined
  hasDied = false
  log = ''
  #residentNowMib = 0
  #anonymousNowMib = 0
  #kernelNowMib = 0
  readonly cgroup: Cgroup | undefined
  readonly id: number
  readonly port: number
  readonly tlsPort: number
  readonly #place: Place
  readonly #words: readonly string[]
  #running: { child: ChildProcess; container: string; pid: number } | undefined

  constructor(place: Place, id: number, ports: readonly number[], words: readonly string[]) {
    this.#place = place
    this.id = id
    this.port = ports[0]!
    this.tlsPort = ports[1]!
    this.#words = words
    this.cgroup = place.cgroup === undefined ? undefined : new Cgroup(place.cgroup, place.mib)
  }

  get isAtStop(): boolean {
    if (this.#place.stopMib === Infinity) return false
    // Between two looks of the timers, a load adds hundreds of connections.
    this.#look()
    return this.anonymousMib + (this.cgroup?.kernelMib ?? 0) >= this.#place.stopMib
  }

  noteRefusal(): void {
    this.#look()
    this.refusedAtMib ??= this.#residentNowMib + this.#kernelNowMib
  }

  async start(): Promise<void> {
    const { mib, image, folder } = this.#place
    const container = `ottla-small-${randomUUID()}`
    const ready = `${folder}/${container}`
    const words = [...this.#words, '--ready-file', ready]
    const limit = [`--memory=${mib}m`, `--memory-swap=${mib}m`, '--network=host', '--pull=never']
    const volumes = [`--volume=${CHECKOUT}:${CHECKOUT}:ro`, `--volume=${folder}:${folder}`]
    const docker = ['docker', 'run', '--rm', '--name', container, ...limit, ...volumes]
    const [program = '', ...rest] = image
      ? [...docker, image, 'node', ...words]
      : this.cgroup
        ? [...this.cgroup.prefix, process.execPath, ...words]
        : [process.execPath, ...words, '--set', `ottla.memory.bytes=${mib * 2 ** 20}`]
    const child = spawn(program, rest)
    for (const output of [child.stdout, child.stderr]) {
      output.on('data', (text) => {
        this.log = `${this.log}${text}`.slice(-200_000)
      })
    }
    const running = { child, container, pid: image === undefined ? child.pid! : 0 }
    this.#running = running
    const timer = setInterval(() => this.#look(), 20)
    // Reading the table of sockets takes milliseconds.
    const slowTimer = setInterval(() => this.#lookAtSockets(), 250)
    child.once('exit', () => {
      clearInterval(timer)
      clearInterval(slowTimer)
      this.hasDied ||= this.#running === running
    })
    while (!existsSync(ready)) {
      if (this.hasDied) throw new Error(`node ${this.id} did not start: ${this.log.slice(-500)}`)
      await pause(50)
    }
    rmSync(ready)
    running.pid ||= Number(execFileSync('docker', ['inspect', '-f', '{{.State.Pid}}', container]))
  }

  #look(): void {
    const file = `/proc/${this.#running?.pid}/status`
    try {
      const status = readFileSync(file, 'latin1')
      const mibOf = (name: string) => Number.parseInt(status.split(name)[1] ?? '0', 10) >> 10
      this.residentMib = Math.max(this.residentMib, mibOf('VmHWM:'))
      this.#residentNowMib = mibOf('VmRSS:')
      this.#anonymousNowMib = mibOf('RssAnon:')
      this.anonymousMib = Math.max(this.anonymousMib, this.#anonymousNowMib)
    } catch {
      // The process has ended, or its id is not known yet.
    }
  }

  #lookAtSockets(): void {
    let bytes = 0
    for (const row of readFileSync('/proc/net/tcp', 'latin1').trim().split('\n').slice(1)) {
      const [, local = '', , , queues = ''] = row.trim().split(/\s+/)
      if (![this.port, this.tlsPort].includes(Number.parseInt(local.slice(-4), 16))) continue
      for (const queue of queues.split(':')) bytes += Number.parseInt(queue, 16)
    }
    const mib = Math.round(bytes / 2 ** 20)
    this.#kernelNowMib = this.cgroup?.kernelMib ?? 0
    this.socketsMib = Math.max(this.socketsMib, mib)
    this.totalMib = Math.max(this.totalMib, this.#residentNowMib + mib)
    this.pinnedMib = Math.max(this.pinnedMib, this.#anonymousNowMib + mib)
  }

  async kill(): Promise<void> {
    this.#look()
    const { child, container } = this.#running ?? {}
    this.#running = undefined
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const ended = once(child, 'exit')
    if (this.#place.image === undefined) child.kill('SIGKILL')
    else spawn('docker', ['kill', container!], { stdio: 'ignore' })
    await ended
  }
}

/** Returns nodes that have not started yet. */
export async function planNodes(place: Place, options: NodeOptions): Promise<WatchedNode[]> {
  const { count = 1, isInMemory, hasSlowDisk } = options
  const ports: number[][] = []
  while (ports.length < count) ports.push([await freePort(), await freePort(), await freePort()])
  const ofCluster = {
    'process.roles': 'broker,controller',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': ports.map((each, id) => `${id}@127.0.0.1:${each[2]}`).join(),
  }
  return ports.map((own, id) => {
    const names = ['PLAINTEXT', 'SSL', ...(count > 1 ? ['CONTROLLER'] : [])]
    const settings = {
      'node.id': id,
      listeners: names.map((name, at) => `${name}://127.0.0.1:${own[at]}`).join(),
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': `${place.folder}/key.pem`,
      'log.cleaner.backoff.ms': 500,
      'group.initial.rebalance.delay.ms': 0,
      ...(count > 1 ? ofCluster : {}),
    }
    return new WatchedNode(place, id, own, [
      ...(hasSlowDisk ? ['--require', `${CHECKOUT}bench/small-container/slow-disk.cjs`] : []),
      ...[`${place.checkout}/dist/main.js`, 'serve'],
      ...(isInMemory ? ['--memory'] : ['--data-dir', `${place.folder}/data/${id}`]),
      ...Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`]),
    ])
  })
}
