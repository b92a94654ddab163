import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { randomInt } from 'node:crypto'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { BrokerProcess } from '../../../compat-tests/servers/broker-process.ts'
import { ottlaMain } from '../../../compat-tests/servers/ottla.ts'
import { codeBlocks, readPage, section } from '../../docs/markdown.ts'
import { eventually } from '../cluster.ts'

export const AS_ADMIN = '--command-config admin.properties'

/** Returns the code blocks below a heading of a guide. */
export function blocksOf(heading: string, guide = 'secure-cluster'): string[] {
  const text = section(readPage(`docs/operating/${guide}.md`), heading)
  return codeBlocks(text).map(({ lines }) => `${lines.join('\n')}\n`)
}

const [properties = '', commands = ''] = blocksOf('The nodes')
export const PROPERTIES = properties
export const [FORMAT = '', SERVE = ''] = commands.trim().split(/\n(?=ottla)/)

/** A machine of the guide: an address of the loopback range, and a folder for /etc/ottla. */
export class Machine {
  readonly id: number
  readonly host: string
  readonly folder: string
  readonly #site: Site
  /** The command and the file as the guide has them for `kafka-1`. */
  command = SERVE
  properties = PROPERTIES
  process: BrokerProcess | undefined
  #loggedBefore = 0

  constructor(site: Site, id: number) {
    this.#site = site
    this.id = id
    this.host = `${site.network}.${id}`
    this.folder = join(site.folder, `machine-${id}`)
    mkdirSync(this.folder)
  }

  /** What the node has logged since its last start. */
  get log(): string {
    const path = join(this.folder, 'broker.log')
    return existsSync(path) ? readFileSync(path, 'utf8').slice(this.#loggedBefore) : ''
  }

  saveProperties(): void {
    const own = this.properties.replace(
      /^(node\.id|listeners|ssl\.keystore\.location)=.*/gm,
      (line) => line.replace(/(?<=kafka-|id=)1/g, String(this.id)),
    )
    // The test does not wait for minutes until the files of certificates are read again.
    const text = `${own}ottla.ssl.reload.interval.ms=500\n`
    writeFileSync(join(this.folder, 'server.properties'), this.#site.ours(text, this.folder))
  }

  async format(command = FORMAT): Promise<void> {
    this.saveProperties()
    await this.#site.type(command, this.folder)
  }

  async start(main = ottlaMain): Promise<void> {
    const { folder, host } = this
    this.saveProperties()
    this.#loggedBefore += this.log.length
    const words = this.#site.ours(this.command.split(' #')[0]!).trim().split(' ').slice(1)
    this.process = new BrokerProcess({
      ...{ kind: 'ottla', command: process.execPath, arguments: [main, ...words] },
      ...{ host, port: 9094, folder, dataDirectory: join(folder, 'data') },
      isReady: () => this.log.includes('"msg":"ready"'),
    })
    await this.process.start()
  }
}

/** Three machines, and the operator's terminal. */
export class Site {
  readonly network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`
  readonly folder = mkdtempSync(join(tmpdir(), 'ottla-secured-'))
  readonly machines = [1, 2, 3].map((id) => new Machine(this, id))

  /** Puts our addresses and folders in place of those of the guide. */
  ours(text: string, folder = this.folder): string {
    return text
      .replace(/kafka-(?=\d)/g, `${this.network}.`)
      .replaceAll('DNS:', 'IP:')
      .replaceAll('/etc/ottla', folder)
      .replaceAll('/var/lib/ottla', join(folder, 'data'))
  }

  read(name: string): string {
    return readFileSync(join(this.folder, name), 'utf8')
  }

  /** Runs lines of the shell, and resolves to their output. Rejects at the first that fails. */
  async type(lines: string, cwd = this.folder): Promise<string> {
    const script = `ottla() { "$NODE" "$MAIN" "$@"; }\n${this.ours(lines, cwd)}`
    const env = { PATH: process.env['PATH'], NODE: process.execPath, MAIN: ottlaMain }
    const options = { cwd, env, timeout: 120_000, maxBuffer: 1 << 28 }
    return (await promisify(execFile)('sh', ['-ec', script], options)).stdout
  }

  async makeFiles(): Promise<void> {
    const [script = '', lines = ''] = blocksOf('Certificates')
    writeFileSync(join(this.folder, 'certify.sh'), this.ours(script))
    writeFileSync(join(this.folder, 'admin.properties'), this.ours(blocksOf('A tenant')[0]!))
    await this.type(lines)
    this.distribute()
  }

  /** Copies the operator's files to the machines. */
  distribute(): void {
    for (const { folder, host } of this.machines) {
      for (const name of ['ca.pem', 'secret-keys', 'cluster-id', `${host}.pem`]) {
        copyFileSync(join(this.folder, name), join(folder, name))
      }
    }
  }

  async onAll(act: (machine: Machine) => unknown): Promise<void> {
    await Promise.all(this.machines.map(act))
  }

  whenInSync(access = AS_ADMIN): Promise<void> {
    const command = `ottla kafka-topics --describe --under-replicated-partitions ${access}`
    return eventually(async () => assert.equal(await this.type(command), ''))
  }

  async restartEach(edit = (text: string) => text, access = AS_ADMIN): Promise<void> {
    for (const machine of this.machines) {
      await machine.process?.stop()
      machine.properties = edit(machine.properties)
      await machine.start()
      await this.whenInSync(access)
    }
  }

  async dispose(): Promise<void> {
    await this.onAll((machine) => machine.process?.kill())
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
  }
}
