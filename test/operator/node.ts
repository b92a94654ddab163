import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ApiName, ErrorCode, type RequestDrafts, type Responses } from '#protocol'
import { BrokerProcess } from '../../compat-tests/servers/broker-process.ts'
import { propertiesText } from '../../compat-tests/servers/kafka-process.ts'
import { BrokerClient } from '../broker-client.ts'

export const PASSWORD = 'secret'
/** What every node needs to log in to the others, and to let them in. */
const LOGIN = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${PASSWORD}" user_admin="${PASSWORD}" user_guest="${PASSWORD}";`,
}

/** A broker process with a folder, and a small volume of its own if one can be mounted. */
export class Node {
  id = -1
  directoryId = ''
  isVoter = true
  hadVoterOption = false
  isDrained = false
  /** The command that starts the node. */
  command = ''
  /** Its `server.properties`. */
  readonly properties: Record<string, string> = { ...LOGIN }
  readonly port: number
  readonly address: string
  readonly folder: string
  readonly dataDirectory: string
  hasVolume = false
  process: BrokerProcess | undefined

  constructor(parent: string, port: number) {
    this.port = port
    this.address = `127.0.0.1:${port}`
    this.folder = join(parent, String(port))
    this.dataDirectory = join(this.folder, 'data')
    this.replaceDisk()
  }

  /** The options of every start, unless the node's file has its listeners. */
  get options(): string {
    return `-p ${this.port} -c server.properties`
  }

  replaceDisk(): void {
    this.removeDisk()
    mkdirSync(this.dataDirectory, { recursive: true })
    const mount = ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', this.dataDirectory]
    this.hasVolume = process.platform === 'linux' && spawnSync('mount', mount).status === 0
  }

  removeDisk(): void {
    if (this.hasVolume) spawnSync('umount', ['-l', this.dataDirectory])
    this.hasVolume = false
    rmSync(this.dataDirectory, { recursive: true, force: true })
  }

  async start(main: string): Promise<void> {
    const { port, folder, dataDirectory } = this
    writeFileSync(join(folder, 'server.properties'), propertiesText(this.properties))
    const logged = this.log().length
    this.process = new BrokerProcess({
      kind: 'ottla',
      command: process.execPath,
      arguments: [main, ...this.command.split(' ').slice(1), '--admin-port=0'],
      isReady: () => this.log().includes('"msg":"ready"', logged),
      port,
      folder,
      dataDirectory,
    })
    await this.process.start()
    const meta = readFileSync(join(dataDirectory, 'meta.properties'), 'utf8')
    this.id = Number(/^node\.id=(\d+)/m.exec(meta)?.[1])
    this.directoryId = /^directory\.id=(.+)/m.exec(meta)?.[1] ?? ''
  }

  log(): string {
    const path = this.process?.logFile
    return path !== undefined && existsSync(path) ? readFileSync(path, 'utf8') : ''
  }

  /** Sends one request to this very node, which a stock client cannot be made to do. */
  async ask<Name extends ApiName>(
    user: 'admin' | 'guest',
    name: Name,
    version: number,
    request: RequestDrafts[Name],
  ): Promise<Responses[Name]> {
    const client = await BrokerClient.connect(this.port, '127.0.0.1')
    try {
      await client.send('SaslHandshake', 1, { mechanism: 'PLAIN' })
      const authBytes = Buffer.from(`\0${user}\0${PASSWORD}`)
      const { errorCode } = await client.send('SaslAuthenticate', 1, { authBytes })
      assert.equal(errorCode, ErrorCode.NONE, `${user} cannot log in to node ${this.id}`)
      return await client.send(name, version, request)
    } finally {
      client.close()
    }
  }

  metadata(): Promise<Responses['Metadata']> {
    return this.ask('admin', 'Metadata', 9, { topics: null, allowAutoTopicCreation: false })
  }
}
