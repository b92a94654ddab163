import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { HOST } from '../../../host.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { freePort } from '../../../start-node.ts'
import { tool } from './tool-run.ts'

let directory: string
let config: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'ottla-storage-'))
  // Unlike afterEach, this runs when the brokers of the test have stopped.
  onTestFinished(() => rmSync(directory, { recursive: true }))
  config = join(directory, 'server.properties')
  writeFileSync(config, `node.id=1\nlog.dirs=${directory}/one,${directory}/two\n`)
})

const CLUSTER = '4L6g3nShT-eMCtK--X86sw'
const IDS = ['JEXY6aqzQY-32P5TStzaFg', 'MvDxzVmcRsaTz33bUuRU6A']
const format = (...more: string[]) =>
  tool(['kafka-storage', 'format', '-t', CLUSTER, '-c', config, ...more])

describe('kafka-storage', () => {
  it('random-uuid', async () => {
    const { stdout } = await tool(['kafka-storage', 'random-uuid'])
    expect(stdout).toMatch(/^[A-Za-z0-9_][A-Za-z0-9_-]{21}\n$/)
  })

  it('format uses the environment too, like a broker in a container', async () => {
    const variables = { KAFKA_LOG_DIRS: `${directory}/three`, KAFKA_NODE_ID: '7' }
    const args = ['kafka-storage', 'format', '-t', CLUSTER, '-c', config]
    expect((await tool(args, { variables })).stdout).toContain(`${directory}/three.`)
    const meta = readFileSync(`${directory}/three/meta.properties`, 'utf8')
    expect(meta).toContain('node.id=7')
  })

  it('format resolves references in the configuration, like a broker', async () => {
    const providers = [
      'config.providers=env',
      'config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider',
    ]
    writeFileSync(config, ['node.id=1', ...providers, `log.dirs=\${env:PLACE}`].join('\n'))
    const variables = { PLACE: `${directory}/four` }
    const { stdout } = await tool(['kafka-storage', 'format', '-t', CLUSTER, '-c', config], {
      variables,
    })
    expect(stdout).toContain(`${directory}/four.`)
  })

  it('format creates the directories once', async () => {
    const { code, stdout } = await format()
    expect([code, stdout]).toEqual([
      0,
      `Formatting metadata directory ${directory}/one.\nFormatting data directory ${directory}/two.\n`,
    ])
    expect(readdirSync(`${directory}/two`)).toEqual(['meta.properties'])
    const again = await format()
    expect(again.code).toBe(1)
    expect(again.stderr).toMatch(
      /^Log directory \S+\/one is already formatted. Add --ignore-formatted/,
    )
    const ignoring = await format('--ignore-formatted')
    expect([ignoring.code, ignoring.stdout]).toEqual([
      0,
      'All of the log directories are already formatted.\n',
    ])
    expect((await tool(['kafka-storage', 'info', '-c', config])).stdout).toContain(CLUSTER)
  })

  it('--add-scram: the first start creates the users', { tags: 'system' }, async () => {
    writeFileSync(config, `node.id=1\nlog.dirs=${directory}/one\n`)
    await format('--add-scram', 'SCRAM-SHA-512=[name=ada,password=first]')
    const start = () =>
      startBroker({
        storage: { dir: `${directory}/one` },
        properties: {
          'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT',
          'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
        },
      })
    const client = join(directory, 'client.properties')
    writeFileSync(
      client,
      'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=ada\nsasl.password=first\n',
    )
    for (const topic of ['once', 'twice']) {
      const broker = await start()
      const [server = ''] = broker.brokers
      const servers = ['--bootstrap-server', server, '--command-config', client]
      const created = await tool(['kafka-topics', ...servers, '--create', '--topic', topic])
      expect(created.stdout).toBe(`Created topic ${topic}.\n`)
      await broker.close()
    }
  })

  describe('controllers that name only where to ask for the quorum', () => {
    async function nodes() {
      const ports = [await freePort(), await freePort()]
      const servers = ports.map((port) => `${HOST}:${port}`).join()
      return ports.map((port, index) => {
        const settings: Record<string, string> = {
          'node.id': String(index + 1),
          'process.roles': 'broker,controller',
          'controller.listener.names': 'CONTROLLER',
          'controller.quorum.bootstrap.servers': servers,
          listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${HOST}:${port}`,
          'log.dirs': join(directory, String(index + 1)),
        }
        return {
          port,
          set: (more: Record<string, string>) => Object.assign(settings, more),
          async format(...options: string[]) {
            const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
            writeFileSync(config, lines.join(''))
            expect(await format(...options)).toMatchObject({ code: 0, stderr: '' })
          },
          async start() {
            const broker = await startTestBroker(settings, undefined, undefined, new NodeDisk())
            onTestFinished(() => broker.close())
            return broker
          },
        }
      })
    }

    async function votersSeenBy({ port }: TestBroker) {
      const server = ['--bootstrap-server', `127.0.0.1:${port}`]
      const { stdout } = await tool(['kafka-metadata-quorum', 'describe', '--status', ...server])
      const voters = /^CurrentVoters: +(.*)$/m.exec(stdout)?.[1] ?? '[]'
      return JSON.parse(voters).map(({ id }: { id: number }) => id)
    }

    it('--standalone: one begins, and others follow it', {
      tags: 'system',
      timeout: 30_000,
    }, async () => {
      const [first, second] = await nodes()
      await first?.format('--standalone')
      await second?.format('--no-initial-controllers')
      const [, follower] = await Promise.all([first?.start(), second?.start()])
      expect(follower && (await votersSeenBy(follower))).toEqual([1])
    })

    it('--no-initial-controllers: a node follows even a server that may be itself', {
      tags: 'system',
      timeout: 30_000,
    }, async () => {
      const [first, second] = await nodes()
      // Like one that listens on all interfaces, and on the same port of another machine.
      second?.set({
        'controller.quorum.bootstrap.servers': `${HOST}:${first?.port}`,
        'advertised.listeners': `CONTROLLER://${HOST}:${first?.port}`,
      })
      await first?.format('--standalone')
      await second?.format('--no-initial-controllers')
      const [, follower] = await Promise.all([first?.start(), second?.start()])
      expect(follower && (await votersSeenBy(follower))).toEqual([1])
    })

    it('--initial-controllers: all of them begin together', {
      tags: 'system',
      timeout: 30_000,
    }, async () => {
      const both = await nodes()
      const listed = both.map(({ port }, index) => `${index + 1}@${HOST}:${port}:${IDS[index]}`)
      for (const node of both) await node.format('--initial-controllers', listed.join())
      const brokers = await Promise.all(both.map((node) => node.start()))
      for (const broker of brokers) expect(await votersSeenBy(broker)).toEqual([1, 2])
    })
  })

  it('the first controllers must be those of controller.quorum.voters, if that names any', async () => {
    const withVoters = (voters: string, ...options: string[]) => {
      const lines = ['node.id=1', `log.dirs=${directory}/one`, `controller.quorum.voters=${voters}`]
      writeFileSync(config, lines.join('\n'))
      return format('--ignore-formatted', ...options)
    }
    const [first, second] = [`1@a:9093:${IDS[0]}`, `2@b:9093:${IDS[1]}`]
    for (const refused of [
      await withVoters('1@a:9093,2@b:9093', '--standalone'),
      await withVoters('1@a:9093,2@b:9093', '--initial-controllers', first),
      await withVoters('1@a:9093', '--initial-controllers', `${first},${second}`),
    ]) {
      expect(refused).toMatchObject({ code: 1, stdout: '' })
      expect(refused.stderr).toMatch(/^controller.quorum.voters names other controllers than --/)
    }
    expect(readdirSync(directory)).toEqual(['server.properties'])
    expect(await withVoters('1@a:9093', '--standalone')).toMatchObject({ code: 0, stderr: '' })
    expect(await withVoters('2@b:9093,1@a:9093', '-I', `${first},${second}`)).toMatchObject({
      code: 0,
      stderr: '',
    })
  })

  it.each([
    [`1@a:99999:${IDS[0]}`, 'has an invalid port'],
    [`2147483648@a:9093:${IDS[0]}`, 'has an invalid node id'],
    ['1@a:9093:MvDxzVmcRsaTz33bUuRU6B', 'has an invalid directory id'],
    [`1@a:9093:${IDS[0]},1@b:9093:${IDS[1]}`, 'names a node twice'],
  ])('--initial-controllers %s is refused: it %s', async (controllers, reason) => {
    const { code, stderr } = await format('--initial-controllers', controllers)
    expect([code, stderr]).toEqual([1, expect.stringContaining(reason)])
    expect(readdirSync(directory)).toEqual(['server.properties'])
  })

  it('an invalid user is refused, and its password is not printed', async () => {
    for (const user of [
      'SCRAM-SHA-1=[name=a,password=secret]',
      'SCRAM-SHA-512=[password=secret]',
      'SCRAM-SHA-512=[name=a,password=secret,iterations=1]',
    ]) {
      const { code, stderr } = await format('--add-scram', user)
      expect(code).toBe(1)
      expect(stderr).not.toContain('secret')
    }
  })
})
