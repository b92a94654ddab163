import { equal, ok } from 'node:assert/strict'
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command, run } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'
import type { Container, PodSpec, Probe } from './helm.ts'

const DNS_SCRIPT = new URL('cluster-dns.js', import.meta.url).href

export type Files = Readonly<Record<string, string>>

export interface PodOptions {
  readonly name: string
  readonly spec: PodSpec
  /** Stands for the root of its file system, and outlives it. */
  readonly root: string
  /** A loopback address. */
  readonly address: string
  readonly configMaps: Readonly<Record<string, Files>>
  readonly secrets: Readonly<Record<string, Files>>
}

/**
 * A pod as a process of this machine. It runs as rendered, except that it listens on a loopback
 * address in place of all interfaces, and that its volumes are below a folder.
 */
export class Pod {
  readonly name: string
  readonly address: string
  readonly #options: PodOptions
  readonly #container: Container
  readonly #process: Command
  #lastAnswer = ''

  constructor(options: PodOptions) {
    this.name = options.name
    this.address = options.address
    this.#options = options
    this.#container = options.spec.containers[0]
    this.#mount()
    const variables = this.#variables()
    const [program, ...words] = [...this.#container.command, ...this.#container.args].map((word) =>
      this.#mapped(word).replace(/\$\((\w+)\)/g, (all, name) => variables[name] ?? all),
    )
    equal(program, 'ottla')
    this.#process = new Command(process.execPath, ['--import', DNS_SCRIPT, ottlaMain, ...words], {
      environment: variables,
    })
  }

  get log(): string {
    return this.#process.printed + this.#process.complaints
  }

  port(name: string): number {
    const port = this.#container.ports.find((each) => each.name === name)
    ok(port, `there is a port ${name}`)
    return port.containerPort
  }

  /** Asks more often than Kubernetes, so that a probe that succeeds too early is noticed. */
  async ready(): Promise<void> {
    const { startupProbe, livenessProbe, readinessProbe } = this.#container
    const startMs = startupProbe.periodSeconds * startupProbe.failureThreshold * 1_000
    await until(`${this.name} starts`, () => this.#passes(startupProbe), startMs)
    await until(`${this.name} is ready`, async () => {
      ok(await this.#passes(livenessProbe), `${this.name} lives`)
      return this.#passes(readinessProbe)
    }).catch((error: unknown) => {
      throw new Error(`${error}\n${this.#lastAnswer}${this.log}`)
    })
  }

  /** Ends it as Kubernetes does. Throws unless it stops cleanly within its grace period. */
  async terminate(): Promise<void> {
    const [program, ...words] = this.#container.lifecycle?.preStop.exec.command ?? []
    if (program !== undefined) await run(program, words)
    this.#process.child.kill('SIGTERM')
    const graceMs = this.#options.spec.terminationGracePeriodSeconds * 1_000
    equal((await this.#process.finish(graceMs)).code, 0, this.log)
  }

  kill(): Promise<void> {
    return this.#process.end('SIGKILL')
  }

  async #passes({ httpGet: { port, path }, timeoutSeconds }: Probe): Promise<boolean> {
    equal(this.#process.child.exitCode, null, `${this.name} has ended: ${this.log}`)
    const url = `http://${this.address}:${this.port(port)}${path}`
    try {
      const response = await fetch(url, { signal: AbortSignal.timeout(timeoutSeconds * 1_000) })
      this.#lastAnswer = await response.text()
      return response.ok
    } catch {
      return false
    }
  }

  #variables(): Record<string, string> {
    const entries = this.#container.env.map(({ name, value, valueFrom }) => {
      if (value !== undefined) return [name, value]
      equal(valueFrom?.fieldRef.fieldPath, 'metadata.name')
      return [name, this.name]
    })
    return Object.fromEntries(entries)
  }

  #mount(): void {
    const { spec, root, configMaps, secrets } = this.#options
    for (const { name, mountPath } of this.#container.volumeMounts) {
      const folder = join(root, mountPath)
      const volume = spec.volumes.find((each) => each.name === name)
      // Only a claim keeps its content.
      if (volume !== undefined) rmSync(folder, { recursive: true, force: true })
      mkdirSync(folder, { recursive: true })
      if (volume === undefined) mkdirSync(join(folder, 'lost+found'), { recursive: true })
      if (volume?.secret) project(folder, secrets[volume.secret.secretName] ?? {})
      if (volume?.configMap) {
        const files = Object.entries(configMaps[volume.configMap.name] ?? {})
        project(folder, Object.fromEntries(files.map(([file, text]) => [file, this.#mapped(text)])))
      }
    }
  }

  #mapped(text: string): string {
    return text
      .replaceAll('0.0.0.0', this.address)
      .replace(/\/etc\/ottla|\/var\/lib\/kafka/g, (path) => join(this.#options.root, path))
  }
}

/** Writes the entries of a secret or ConfigMap as the kubelet does, behind two links. */
export function project(folder: string, files: Files): void {
  mkdirSync(join(folder, '..1'))
  symlinkSync('..1', join(folder, '..data'))
  for (const [file, text] of Object.entries(files)) {
    writeFileSync(join(folder, '..1', file), text, { mode: 0o440 })
    symlinkSync(join('..data', file), join(folder, file))
  }
}
