import { type ChildProcess, fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { apiVersionsFrame } from './frames.ts'
import type { Load, Measured } from './load.ts'
import { pause, residentMegabytes, temporaryFolder } from './measuring.ts'
import { exchange } from './peer.ts'

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))

const commands = {
  ottla: [here('../dist/main.js'), 'serve', '--memory', '--port'],
  'min-listen': [here('./baselines/min-listen.cjs')],
}

/** Where it is set, Node reads these certificates at every start. */
const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined }

/** A server under load: Ottla, a baseline, or one that was already running. */
export interface Server {
  readonly host: string
  readonly port: number
  /** 0 for a server that this process did not start. */
  readonly pid: number
  /** Resolves once the server has answered a request. */
  ready(): Promise<void>
  /** Stops the server and resolves to its exit code. */
  stop(): Promise<number | null>
}

export interface OttlaOptions {
  readonly settings?: Readonly<Record<string, string>>
  readonly memory?: boolean
  /** Module to load before the broker's code. */
  readonly preload?: string
  readonly node?: string
  readonly nodeOptions?: readonly string[]
  /** The program of another build. */
  readonly main?: string | undefined
  /** Data folder, which is kept. Default: a temporary folder, removed when the server stops. */
  readonly folder?: string
}

export async function startOttla(options: OttlaOptions = {}): Promise<Server> {
  const folder = options.folder ?? temporaryFolder('bench')
  const ready = join(folder, 'ready')
  rmSync(ready, { force: true })
  const set = Object.entries(options.settings ?? {}).flatMap(([key, value]) => [
    '--set',
    `${key}=${value}`,
  ])
  const child = spawn(
    options.node ?? process.execPath,
    [
      ...(options.nodeOptions ?? []),
      ...(options.preload === undefined ? [] : ['--require', here(options.preload)]),
      ...[options.main ?? here('../dist/main.js'), 'serve', '--port', '0', '--ready-file', ready],
      ...(options.memory ? ['--memory'] : ['--data-dir', join(folder, 'data')]),
      ...set,
    ],
    { env, stdio: ['ignore', 'ignore', 'inherit'] },
  )
  const port = await portIn(ready, child)
  return watched(child, port, () => {
    if (options.folder === undefined) rmSync(folder, { recursive: true, force: true })
  })
}

export async function startBaseline(name: string, ...options: string[]): Promise<Server> {
  const child = fork(here(`./baselines/${name}.ts`), options, { execArgv: [] })
  const port = await new Promise<number>((resolve, reject) => {
    child.once('message', (message: { port: number }) => resolve(message.port))
    child.once('exit', (code) => reject(new Error(`${name} ended with ${code}`)))
  })
  return watched(child, port, () => undefined)
}

/** Returns a broker that is already running. */
export function elsewhere(address: string): Server {
  const [host, port] = address.split(':')
  return {
    host: host ?? '127.0.0.1',
    port: Number(port),
    pid: 0,
    ready: () => answered(host ?? '127.0.0.1', Number(port)),
    stop: async () => 0,
  }
}

function watched(child: ChildProcess, port: number, cleanUp: () => void): Server {
  return {
    host: '127.0.0.1',
    port,
    pid: child.pid!,
    ready: () => answered('127.0.0.1', port),
    stop: async () => {
      await stopped(child)
      cleanUp()
      return child.exitCode
    },
  }
}

async function answered(host: string, port: number): Promise<void> {
  await exchange({ host, port }, apiVersionsFrame())
}

/** Stops a process, unless it has already ended. */
export async function stopped(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const gone = once(child, 'exit')
  child.kill('SIGTERM')
  await gone
}

/** Runs a load in a separate process, after `warmUpSeconds` of the same load. */
export function generate(load: Load, warmUpSeconds?: number): Promise<Measured> {
  return new Promise((resolve, reject) => {
    const child = fork(here('./generator.ts'), [JSON.stringify(load)], {
      env:
        warmUpSeconds === undefined
          ? env
          : { ...env, OTTLA_BENCH_WARM_SECONDS: `${warmUpSeconds}` },
      execArgv: [],
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    })
    let printed = ''
    child.stdout!.on('data', (bytes) => {
      printed += bytes
    })
    // Waits for 'close' instead of 'exit', so that all output has been read.
    child.on('close', (code) => {
      if (code === 0) resolve(JSON.parse(printed) as Measured)
      else reject(new Error(`the generator ended with ${code} at ${load.kind}`))
    })
  })
}

async function portIn(readyFile: string, child: ChildProcess): Promise<number> {
  const deadline = performance.now() + 30_000
  while (performance.now() < deadline) {
    if (child.exitCode !== null) throw new Error(`the broker ended with ${child.exitCode}`)
    if (existsSync(readyFile)) {
      return Number(readFileSync(readyFile, 'utf8').trim().split('\n')[0]!.split(':').at(-1))
    }
    await pause(5)
  }
  throw new Error('the broker did not listen within 30 s')
}

export interface Start {
  /** Time from spawn to the first byte on stdout, which the server writes when it is ready. */
  readonly ms: number
  /** Memory after an idle second. */
  readonly residentMegabytes: number
}

export async function measureStart(
  kind: keyof typeof commands,
  node = process.execPath,
  main?: string,
  options: readonly string[] = [],
): Promise<Start> {
  const [own = '', ...args] = commands[kind]
  const begin = performance.now()
  const child = spawn(node, [main ?? own, ...args, '0', ...options], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  await new Promise<void>((resolve, reject) => {
    child.stdout!.once('data', () => resolve())
    child.once('exit', (code) => reject(new Error(`${kind} ended with ${code}`)))
  })
  const ms = performance.now() - begin
  await pause(1000)
  const resident = residentMegabytes(child.pid!)
  await stopped(child)
  return { ms, residentMegabytes: resident }
}

/** Returns the time from spawn until the port accepts connections. */
export async function measureOpening(
  kind: keyof typeof commands,
  node = process.execPath,
): Promise<number> {
  const port = await freePort()
  const begin = performance.now()
  const child = spawn(node, [...commands[kind], `${port}`], { env, stdio: 'ignore' })
  while (!(await isOpen(port))) await pause(1)
  const ms = performance.now() - begin
  await stopped(child)
  return ms
}

function freePort(): Promise<number> {
  const server = createServer()
  return new Promise((resolve) => {
    server.listen(0, '127.0.0.1', () => {
      const { port } = server.address() as AddressInfo
      server.close(() => resolve(port))
    })
  })
}

function isOpen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1')
    // A port of the ephemeral range may connect to itself while nobody listens.
    socket.on('connect', () => resolve(socket.localPort !== port)).on('error', () => resolve(false))
    socket.on('connect', () => socket.destroy())
  })
}
