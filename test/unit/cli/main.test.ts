import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as tlsConnect } from 'node:tls'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { HOST } from '../../host.ts'
import { OttlaProcess } from './process.ts'

let directory: string
const started: OttlaProcess[] = []

beforeEach(() => {
  directory = realpathSync(mkdtempSync(join(tmpdir(), 'ottla-cli-')))
})

afterEach(async () => {
  for (const { process } of started) process.kill('SIGKILL')
  await Promise.all(started.splice(0).map((each) => each.end()))
  rmSync(directory, { recursive: true })
})

function ottla(argv: readonly string[], variables: Record<string, string> = {}): OttlaProcess {
  const child = new OttlaProcess(argv, directory, variables)
  started.push(child)
  return child
}

function serve(...argv: string[]): OttlaProcess {
  return ottla(['serve', '--port', '0', ...argv])
}

function canConnect(address: string): Promise<boolean> {
  const [host = '', port = ''] = address.split(':')
  return new Promise((resolve) => {
    const socket = connect(Number(port), host, () => {
      socket.destroy()
      resolve(true)
    })
    socket.on('error', () => resolve(false))
  })
}

async function portInUse(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await new Promise((resolve) => server.once('listening', resolve))
  const address = server.address()
  return typeof address === 'object' ? String(address?.port) : ''
}

describe('pages', () => {
  it.each([
    [['--help'], /^Ottla \d+\.\d+\.\d+: /],
    [['serve', '--help'], /--ready-file FILE/],
    [['help', 'kafka-topics'], /Usage: kafka-topics/],
    [['--version'], /^\d+\.\d+\.\d+\n$/],
    [['config', 'keys', 'flush.policy'], /ottla\.flush\.policy/],
  ])('ottla %j', async (argv, expected) => {
    const { code, stdout, stderr } = await ottla(argv).end()
    expect(stdout).toMatch(expected)
    expect([code, stderr]).toEqual([0, ''])
  })
})

describe('a start that fails', () => {
  const oneLine = /^ottla: [^\n]+\n$/

  it.each([
    [['srve'], 'unknown command "srve"'],
    [['--prot', '1'], 'unknown option --prot'],
    [['--config', 'nowhere.properties'], 'cannot read the configuration file nowhere.properties'],
    [['--set', 'num.partitions=x'], 'num.partitions=x must be a whole number'],
    [['--host', '192.0.2.1', '--port', '0'], 'not an address of this machine'],
    [['--host', 'no-such-host.invalid', '--port', '0'], 'the host name does not resolve'],
    [['--port', '0', '--data-dir', 'file/data'], 'cannot use '],
    [
      ['--port', '0', '--memory', '--ready-file', 'nowhere/ready'],
      'cannot write nowhere/ready: no such file or directory',
    ],
  ])('ottla %j prints one line and exits with code 1', async (argv, message) => {
    writeFileSync(join(directory, 'file'), '')
    const { code, stderr } = await ottla(argv).end()
    expect(stderr).toMatch(oneLine)
    expect(stderr).toContain(message)
    expect(code).toBe(1)
  })

  it('because of the environment names the variable', async () => {
    const { code, stderr } = await ottla([], { KAFKA_NODE_ID: 'one' }).end()
    expect(stderr).toBe(
      'ottla: environment variable KAFKA_NODE_ID: node.id=one must be a whole number\n',
    )
    expect(code).toBe(1)
  })

  it('is reported as usual if Node only warns of rejected promises', async () => {
    const variables = { NODE_OPTIONS: '--unhandled-rejections=warn' }
    const { code, stderr } = await ottla(['serve', '--prot', '1'], variables).end()
    expect(stderr).toMatch(oneLine)
    expect(code).toBe(1)
  })

  it.each([
    ['--port', ''],
    ['--set', 'ottla.schema.registry.port='],
  ])('because the port of %s %s is in use reports that', async (option, key) => {
    const port = await portInUse()
    const { code, stderr } = await ottla(['-p', '0', option, key + port, '--memory']).end()
    expect(stderr).toMatch(oneLine)
    expect(stderr).toContain(`127.0.0.1:${port}: the port is in use`)
    expect(code).toBe(1)
  })

  it.each([
    ['--set', 'ottla.metrics.port='],
    ['--admin-port', ''],
  ])('because of the port of %s %s leaves the data directory alone', async (option, key) => {
    const port = await portInUse()
    const { stderr } = await serve(option, key + port).end()
    expect(stderr).toContain('the port is in use')
    expect(readdirSync(directory)).toEqual([])
  })

  it('because of the port of the Schema Registry stops the broker in order', async () => {
    const { stderr } = await serve('--set', `ottla.schema.registry.port=${await portInUse()}`).end()
    expect(stderr).toContain('the port is in use')
    expect(readdirSync(join(directory, 'data'))).toContain('.kafka_cleanshutdown')
  })

  it('because another broker uses the directory names its process', async () => {
    const first = serve('--data-dir', 'shared')
    await first.ready()
    const { code, stderr } = await serve('--data-dir', 'shared').end()
    expect(stderr).toBe(
      `ottla: the directory ${join(directory, 'shared')} is in use by process ${first.process.pid}. An ottla serve already runs in this folder as process ${first.process.pid}; Ctrl-C in its terminal ends it\n`,
    )
    expect(code).toBe(1)
  })
})

it('a start after a clean stop reports no recovery', async () => {
  const first = serve('--data-dir', 'kept')
  await first.ready()
  first.process.kill('SIGTERM')
  await first.end()
  const second = serve('--data-dir', 'kept')
  await second.ready()
  expect(second.stdout).not.toContain('log recovered')
})

describe('--tls', () => {
  it('encrypts the listener, and writes the certificate for clients', async () => {
    const broker = serve('--memory', '--tls-certificate', 'ca.pem', '--log-format', 'json')
    const [, port] = (await broker.ready()).addresses[0]!.split(':')
    const ca = readFileSync(join(directory, 'ca.pem'))
    const isTrusted = await new Promise((resolve, reject) => {
      const socket = tlsConnect({ host: 'localhost', port: Number(port), ca }, () => {
        resolve(socket.authorized)
        socket.destroy()
      })
      socket.on('error', reject)
    })
    expect(isTrusted).toBe(true)
  })
})

describe('serve', () => {
  it('listens, prints its address, and stops cleanly on SIGTERM', async () => {
    const broker = serve('--host', HOST)
    const { addresses, dataDirs } = await broker.ready()
    expect(addresses).toEqual([expect.stringMatching(/^127\.[\d.]+:\d+$/)])
    expect(dataDirs).toEqual([join(directory, 'data')])
    expect(await canConnect(addresses[0] ?? '')).toBe(true)
    broker.process.kill('SIGTERM')
    const { code, stdout, stderr } = await broker.end()
    expect([code, stderr]).toEqual([0, ''])
    const messages = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).msg)
    expect(messages.slice(-2)).toEqual(['stopping', 'stopped'])
    expect(messages.length).toBeLessThan(10)
    expect(await canConnect(addresses[0] ?? '')).toBe(false)
  })

  it('stops cleanly when its terminal is closed', async () => {
    const broker = serve()
    await broker.ready()
    broker.process.kill('SIGHUP')
    expect(await broker.end()).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('stopped'),
    })
  })

  it("prints Kafka's log lines, stops on Ctrl-C too, and starts again on the same directory", async () => {
    for (let round = 0; round < 2; round++) {
      const broker = serve('--data-dir', 'again', '--ready-lines', 'kafka', '--log-level', 'error')
      await broker.prints(/Transitioning from RECOVERY to RUNNING.*\n.*=1\] Kafka Server started/)
      broker.process.kill('SIGINT')
      expect(await broker.end()).toMatchObject({ code: 0, stderr: '' })
    }
  })

  it.runIf(process.platform === 'linux')(
    "syncs files in more threads than Node's four, unless the environment says how many",
    async () => {
      const threadsWith = async (variables: Record<string, string>) => {
        const dataDir = join(directory, `data${variables['UV_THREADPOOL_SIZE'] ?? ''}`)
        const broker = ottla(['serve', '--port', '0', '--data-dir', dataDir], variables)
        await broker.ready()
        return readdirSync(`/proc/${broker.process.pid}/task`).length
      }
      const [chosen, usual] = [
        await threadsWith({ UV_THREADPOOL_SIZE: '4' }),
        await threadsWith({}),
      ]
      expect(usual - chosen).toBe(4)
    },
  )

  it('stops on SIGTERM while it waits for its quorum', async () => {
    const quorum = ['process.roles=broker', 'controller.quorum.voters=7@127.0.0.1:1']
    const settings = quorum.flatMap((setting) => ['--set', setting])
    const broker = serve('--memory', '--log-level', 'debug', ...settings)
    await broker.prints(/no answer/)
    broker.process.kill('SIGTERM')
    expect(await broker.end()).toMatchObject({ code: 0, stderr: '' })
  })

  it('leaves no directory behind with memory storage', async () => {
    const broker = serve('--memory')
    expect((await broker.ready()).dataDirs).toEqual([])
    expect(existsSync(join(directory, 'data'))).toBe(false)
    broker.process.kill('SIGTERM')
    expect((await broker.end()).code).toBe(0)
  })

  it('reads a properties file, which may contain several listeners', async () => {
    writeFileSync(
      join(directory, 'server.properties'),
      'listeners=A://127.0.0.1:0,\\\n  B://127.0.0.1:0\nlog.dirs=logs\n',
    )
    const broker = ottla(['-c', 'server.properties'])
    const { addresses, dataDirs } = await broker.ready()
    expect(dataDirs).toEqual([join(directory, 'logs')])
    expect(await Promise.all(addresses.map(canConnect))).toEqual([true, true])
  })

  it('has a schema registry that finds brokers as they find each other', async () => {
    const running = ottla(['serve', '--memory', '--user', 'ann:secret'], {
      KAFKA_LISTENERS: `CLIENTS://${HOST}:0,NODES://${HOST}:0`,
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENTS:SASL_PLAINTEXT,NODES:PLAINTEXT',
      KAFKA_INTER_BROKER_LISTENER_NAME: 'NODES',
      OTTLA_SCHEMA_REGISTRY_PORT: '0',
    })
    const [, url] = await running.prints(/"schemaRegistry":"([^"]+)"/)
    const headers = { authorization: `Basic ${btoa('ann:secret')}` }
    const subjects = await fetch(`${url}/subjects`, { headers })
    expect([subjects.status, await subjects.json()]).toEqual([200, []])
  })

  it('writes its addresses to the ready file, and removes the file when it stops', async () => {
    const path = join(directory, 'ready')
    writeFileSync(path, '127.0.0.1:1\n')
    const broker = serve('--memory', '--ready-file', path)
    const { addresses } = await broker.ready()
    expect(readFileSync(path, 'utf8')).toBe(`${addresses.join('\n')}\n`)
    broker.process.kill('SIGTERM')
    await broker.end()
    expect(existsSync(path)).toBe(false)
  })

  it.each([
    ['a single node', ''],
    ['a node that others may join', ',CONTROLLER://127.0.0.1:0'],
  ])('touches neither the ready file nor the data of %s if its port is in use', async (_, more) => {
    const path = join(directory, 'ready')
    const first = serve('--memory', '--ready-file', path)
    const [address = ''] = (await first.ready()).addresses
    const settings = [
      `listeners=PLAINTEXT://${address}${more}`,
      'controller.listener.names=CONTROLLER',
    ]
    const options = settings.flatMap((setting) => ['--set', setting])
    const second = await ottla(['serve', '--ready-file', path, ...options]).end()
    expect(second.stderr).toContain('the port is in use')
    expect(readFileSync(path, 'utf8')).toBe(`${address}\n`)
    expect(existsSync(join(directory, 'data'))).toBe(false)
  })

  it.each([
    ['no-such-host.invalid', 'the host name does not resolve'],
    ['192.0.2.1', 'not an address of this machine'],
  ])('changes nothing if it cannot listen on %s', async (host, reason) => {
    const { code, stderr } = await ottla(['--set', `listeners=A://${host}:0`]).end()
    expect(stderr).toContain(reason)
    expect(code).toBe(1)
    expect(existsSync(join(directory, 'data'))).toBe(false)
  })

  it('removes the ready file of a start that crashed before it waits for its cluster', async () => {
    const path = join(directory, 'ready')
    writeFileSync(path, '127.0.0.1:1\n')
    const broker = serve('--join', '127.0.0.1:1', '--ready-file', path)
    await expect.poll(() => existsSync(path)).toBe(false)
    broker.process.kill('SIGKILL')
    await broker.end()
  })

  it('warns once about keys that are unknown or not implemented', async () => {
    const broker = ottla(['--memory', '-p', '0', '--set', 'metadata.log.dir=/x'], {
      KAFKA_LOG_RETENTON_MS: '5',
      KAFKA_BROKERS: 'localhost:9092',
    })
    await broker.ready()
    const warnings = broker.stdout.split('\n').filter((line) => line.includes('"level":"warn"'))
    expect(warnings.map((line) => JSON.parse(line))).toEqual([
      expect.objectContaining({
        msg: 'unknown configuration keys are ignored',
        keys: ['log.retenton.ms (environment variable KAFKA_LOG_RETENTON_MS)'],
      }),
      expect.objectContaining({
        msg: 'configuration keys are not implemented and have no effect',
        keys: ['metadata.log.dir'],
      }),
    ])
  })

  it('prints a banner on a terminal', async () => {
    const broker = serve('--memory', '--log-format', 'pretty')
    const [, address = ''] = await broker.prints(/clients {2}(127\.0\.0\.1:\d+)/)
    expect(await canConnect(address)).toBe(true)
    expect(broker.stdout).toMatch(/Ottla \d+\.\d+\.\d+/)
  })

  it('serves the HTTP API for tests on request, and prints its address', async () => {
    const broker = serve('--memory', '--admin-port', '0')
    const [line] = await broker.prints(/^\{.*"msg":"ready"\}$/m)
    const { admin } = JSON.parse(line)
    const response = await fetch(`${admin}/v1/status/ready`)
    expect(await response.json()).toEqual({ status: 'ready' })
    broker.process.kill('SIGTERM')
    expect((await broker.end()).code).toBe(0)
  })

  it('keeps snapshots of itself, from which other brokers can start', async () => {
    const broker = serve('--memory', '--admin-port', '0', '--topic', 'orders')
    const [line] = await broker.prints(/^\{.*"msg":"ready"\}$/m)
    const send = async (path: string, body?: object) => {
      const how = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }
      return JSON.parse(
        await (await fetch(`${JSON.parse(line).admin}/v1/test/${path}`, how)).text(),
      )
    }
    await send('snapshots', { name: 'seeded' })
    const { id } = await send('brokers', { snapshot: 'seeded' })
    expect(await send(`brokers/${id}/topics/orders/records`)).toEqual([])
  })

  it('prints nothing with --log-level silent', async () => {
    const path = join(directory, 'ready')
    const broker = serve('--memory', '--log-level', 'silent', '--ready-file', path)
    while (!existsSync(path)) await new Promise((resolve) => setImmediate(resolve))
    broker.process.kill('SIGTERM')
    expect(await broker.end()).toEqual({ code: 0, stdout: '', stderr: '' })
  })
})

describe('run', () => {
  const connects = `
    const [host, port] = process.env.KAFKA_BROKERS.split(':')
    const apiVersions = Buffer.from('0000000a0012000000000001ffff', 'hex')
    require('node:net').connect(port, host, function () { this.write(apiVersions) }).on('data', () => {
      console.log(process.env.BOOTSTRAP_SERVERS === process.env.KAFKA_BROKERS, process.argv[1])
      process.exit(7)
    })`

  function run(...argv: string[]): OttlaProcess {
    return ottla(['run', ...argv])
  }

  it('runs a program with a broker, prints nothing itself, and exits like the program', async () => {
    const { code, stdout, stderr } = await run(
      '--',
      process.execPath,
      '-e',
      connects,
      '--',
      '-p',
    ).end()
    expect([code, stdout, stderr]).toEqual([7, 'true -p\n', ''])
    expect(existsSync(join(directory, 'data'))).toBe(false)
  })

  it('creates the requested topics, in a directory if one is given', async () => {
    const broker = run(
      '-t',
      'a:2',
      '-t',
      'b',
      '--data-dir',
      'kept',
      '--',
      process.execPath,
      '-e',
      '',
    )
    expect((await broker.end()).code).toBe(0)
    const kept = (name: string) => existsSync(join(directory, 'kept', name))
    expect(['a-0', 'a-1', 'a-2', 'b-0'].map(kept)).toEqual([true, true, false, true])
  })

  it.each([
    ['SIGTERM', 143],
    ['SIGINT', 130],
  ] as const)('passes %s on, and exits with the corresponding code', async (signal, code) => {
    const program = `process.stdout.write('up'); setInterval(() => {}, 1000)`
    const broker = run('--', process.execPath, '-e', program)
    await broker.prints(/up/)
    broker.process.kill(signal)
    const stderr = expect.stringMatching(/^ottla: warning: no client connected/)
    expect(await broker.end()).toEqual({ code, stdout: 'up', stderr })
  })

  it.each([
    [['--', 'no-such-program'], 127, /^ottla: cannot run no-such-program: program not found\n$/],
    [['--', tmpdir()], 126, /^ottla: cannot run [^\n]+: permission denied\n$/],
    [['--', `${process.execPath}/x`], 126, /^ottla: cannot run [^\n]+: not a directory\n$/],
    [['-t', 'no spaces', '--', 'true'], 1, /^ottla: topic no spaces cannot be created: [^\n]+\n$/],
  ])('%j prints a one-line error, and exits with code %i', async (argv, expected, message) => {
    const { code, stdout, stderr } = await run(...argv).end()
    expect([code, stdout]).toEqual([expected, ''])
    expect(stderr).toMatch(message)
  })

  it('stops the broker cleanly if its program cannot be started', async () => {
    const path = join(directory, 'ready')
    const broker = run('--ready-file', path, '--', 'no-such-program')
    expect((await broker.end()).code).toBe(127)
    expect(existsSync(path)).toBe(false)
  })
})

describe('cluster', () => {
  function cluster(...argv: string[]): OttlaProcess {
    return ottla(['cluster', '--nodes', '1', '--host', HOST, '--base-port', '0', ...argv])
  }

  it('runs nodes, reports what happens to them, and stops all of them', async () => {
    const running = cluster('--memory')
    const [, address = ''] = await running.prints(/ready after \d+ ms: (\S+)\n/)
    expect(await canConnect(address)).toBe(true)
    const status = await ottla(['cluster', 'status']).end()
    expect(status.stdout).toContain(address)
    expect(await ottla(['cluster', 'kill', '0']).end()).toMatchObject({ code: 0, stderr: '' })
    await running.prints(/node 0 ended by SIGKILL\n/)
    expect(await ottla(['cluster', 'kill', '0']).end()).toMatchObject({
      code: 1,
      stderr: 'ottla: node 0 is not running\n',
    })
    expect(await ottla(['cluster', 'restart', '0']).end()).toMatchObject({ code: 0, stderr: '' })
    await running.prints(/SIGKILL\nnode 0 starting\nnode 0 ready\n/)
    const second = await cluster().end()
    expect([second.code, second.stderr]).toEqual([1, expect.stringMatching(/in use/)])
    running.process.kill('SIGTERM')
    expect((await running.end()).code).toBe(0)
    expect(await canConnect(address)).toBe(false)
    const late = await ottla(['cluster', 'status']).end()
    expect(late.stderr).toMatch(/^ottla: no cluster is running in \.\/cluster-data; [^\n]+\n$/)
  })

  it('reports why a node does not start, and where its log is', async () => {
    const { code, stderr } = await cluster('--set', 'ottla.secrets.keys.file=nowhere').end()
    expect(code).toBe(1)
    expect(stderr).toMatch(
      /^ottla: node 0 ended [^:]+: --set: ottla.secrets.keys.file=.+; its log is in .\/cluster-data\n$/,
    )
    expect(readFileSync(join(directory, 'cluster-data/node-0/ottla.log'), 'utf8')).toMatch(
      /^ottla: --set: ottla\.secrets\.keys\.file=nowhere /,
    )
  })

  it('stops its nodes cleanly when its terminal is closed', async () => {
    const running = cluster('--in-process')
    await running.prints(/ready after/)
    running.process.stdout?.destroy()
    running.process.kill('SIGHUP')
    expect(await running.end()).toMatchObject({ code: 0, stderr: '' })
    const marker = 'cluster-data/node-0/data/.kafka_cleanshutdown'
    expect(existsSync(join(directory, marker))).toBe(true)
  })

  it('stops its nodes when it is killed', async () => {
    const running = cluster('--memory')
    const [, address = ''] = await running.prints(/ready after \d+ ms: (\S+)\n/)
    running.process.kill('SIGKILL')
    await expect.poll(() => canConnect(address), { timeout: 30_000 }).toBe(false)
  })
})
