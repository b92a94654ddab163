import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { OttlaProcess } from './process.ts'

const directory = mkdtempSync(join(tmpdir(), 'ottla-check-'))
afterAll(() => rmSync(directory, { recursive: true }))

/** Sends a record with the given acks, to a further broker if asked to, and exits with a code. */
const SENDER = `
  import kafkajs from ${JSON.stringify(import.meta.resolve('kafkajs'))}
  const [acks, code = 0, where] = process.argv.slice(2)
  let servers = process.env.KAFKA_BROKERS
  if (where === 'further') {
    const request = { method: 'POST', body: '{"topics":["orders"]}' }
    const added = await fetch(process.env.OTTLA_ADMIN_URL + '/v1/test/brokers', request)
    servers = (await added.json()).bootstrapServers
  }
  const kafka = new kafkajs.Kafka({ clientId: 'shop', brokers: servers.split(','), logLevel: 0 })
  const producer = kafka.producer({ idempotent: acks === '-1' })
  await producer.connect()
  await producer.send({ topic: 'orders', acks: Number(acks), messages: [{ value: 'tea' }] })
  await producer.disconnect()
  process.exit(Number(code))`
writeFileSync(join(directory, 'send.mjs'), SENDER)

/** Sends a record, and reads it in the group `billing` until that has no lag. */
const READER = `
  import kafkajs from ${JSON.stringify(import.meta.resolve('kafkajs'))}
  let servers = process.env.KAFKA_BROKERS
  // With an admin port, only the last of three brokers is used.
  for (const _ of process.env.OTTLA_ADMIN_URL ? [1, 2] : []) {
    const request = { method: 'POST', body: '{"topics":["orders"]}' }
    const added = await fetch(process.env.OTTLA_ADMIN_URL + '/v1/test/brokers', request)
    servers = (await added.json()).bootstrapServers
  }
  const kafka = new kafkajs.Kafka({ brokers: servers.split(','), logLevel: 0 })
  const [producer, admin] = [kafka.producer(), kafka.admin()]
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] })
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 50 })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async () => {} })
  const committed = () => admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] })
  while ((await committed())[0].partitions[0].offset !== '1');
  process.exit()`
writeFileSync(join(directory, 'read.mjs'), READER)

function started(line: string, variables = {}): OttlaProcess {
  const child = new OttlaProcess(
    line.split(' ').map((word) => (word === 'node' ? process.execPath : word)),
    directory,
    variables,
  )
  onTestFinished(() => void child.process.kill())
  return child
}

const run = (options: string, given: string) =>
  started(`run -t orders ${options} -- node send.mjs ${given}`).end()

describe('ottla run', () => {
  it.each(['--check', '--check --nodes=3 --like kafka-4.4', '--check --log-level silent'])(
    '%s fails a green program for a finding, which it prints',
    async (options) => {
      const { code, stderr } = await run(options, '0')
      expect(stderr).toMatch(/acks-zero[\s\S]*shop/)
      expect(stderr.match(/It produced with acks=0/g)).toHaveLength(1)
      expect(code).toBe(1)
    },
  )

  it('fails for the advice that --check-fail names', async () => {
    const { code, stderr } = await run('--check --check-fail acks-one:sh*', '1')
    expect(stderr).toMatch(/^fault acks-one: client "shop", at /m)
    expect(code).toBe(1)
  })

  it.each([
    ['--chaos-on billing', 0],
    ['--chaos-on billing --nodes 3', 0],
    ['--chaos-on billing --admin-port 0', 0],
    ['--chaos-on biling', 1],
    ['--chaos-on biling --admin-port 0', 1],
  ])('--check-fail no-redelivery %s exits with %i', async (options, expected) => {
    const demand = '--chaos-only redelivery --check --check-fail no-redelivery'
    const { code, stderr } = await started(
      `run -t orders ${demand} ${options} -- node read.mjs`,
    ).end()
    if (expected === 0) expect(stderr).not.toMatch(/no-redelivery|warning: (chaos|pattern|group)/i)
    else expect(stderr).toMatch(/^fault no-redelivery: the run/m)
    expect(code).toBe(expected)
  })

  it('keeps the exit code of a program that fails, and writes the findings as JSON', async () => {
    expect((await run('--check --check-json out/check.json', '0 7')).code).toBe(7)
    expect(JSON.parse(readFileSync(join(directory, 'out/check.json'), 'utf8'))).toMatchObject({
      hasFailed: true,
      findings: [{ kind: 'acks-zero', clientId: 'shop', topic: 'orders' }],
      untested: [],
    })
  })

  it('passes with an allowed finding, and prints the ACLs', async () => {
    const { code, stderr } = await run('--check --check-allow acks-zero:orders --check-acls', '0')
    expect(stderr).toMatch(/kafka-acls.* --add .*Write.* --topic orders/i)
    expect(code).toBe(0)
  })

  it('fails for a client of a further broker of the admin port', async () => {
    const { code, stderr } = await run('--check --check-acls --admin-port 0', '0 0 further')
    expect(stderr).toMatch(/acks-zero[\s\S]*--operation Write --topic orders/)
    expect(stderr).not.toContain('no-client')
    expect(code).toBe(1)
  })

  it('fails if no client connects', async () => {
    const { code, stderr } = await started('run --check -- node -e 0').end()
    expect(stderr).toContain('no-client')
    expect(code).toBe(1)
  })

  it('says after a program has passed which seed it had, and whom chaos has spared', async () => {
    const { code, stderr } = await run('--chaos --seed 77', '-1')
    expect(stderr).toMatch(/--seed 77.*spared: client "shop": an idempotent producer of kafkajs/s)
    expect(code).toBe(0)
  })

  it('names a file with all events after a program has failed', async () => {
    const line = 'run -t orders --chaos-only lost-produce-response --seed 1 -- node send.mjs 1 3'
    const { code, stderr } = await started(line, { OTTLA_RECORDINGS: 'recordings' }).end()
    const [, file] = /All events are in (.*recordings.*)/.exec(stderr)
    expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({
      kind: 'lost-produce-response',
      clientId: 'shop',
      topic: 'orders',
    })
    expect(code).toBe(3)
  })

  it.each([
    ['--like kafka-2.8', 'kafka-4.4, kafka-4.0, kafka-3.9, kafka-3.6'],
    ['--seed 1', 'needs --chaos'],
    ['--check-acls', 'needs --check'],
    ['--check --check-allow acks-zeros', 'did you mean acks-zero?'],
    ['--chaos --chaos-without rebalances', 'rebalance'],
    ['--chaos-only redeliver', 'redelivery'],
    ['--check-fail duplicates', 'needs --check'],
    ['--check --check-json send.mjs/report.json', 'cannot be written'],
  ])('refuses %s before the program starts', async (options, message) => {
    const { code, stdout, stderr } = await started(`run ${options} -- node -p 1`).end()
    expect(stderr).toContain(message)
    expect({ hasFailed: code !== 0, stdout }).toEqual({ hasFailed: true, stdout: '' })
  })
})

it('ottla serve takes the variables of the image, offers its findings, and ends with them', async () => {
  const variables = { OTTLA_CHECK: 'true', OTTLA_CHAOS: 'true', OTTLA_CHAOS_SEED: '5' }
  const server = started('serve --memory --port 0 --admin-port 0 -t orders', variables)
  const { addresses, admin, seed } = await server.ready()
  expect(seed).toBe(5)
  const sender = new OttlaProcess(['0'], directory, { KAFKA_BROKERS: addresses[0] }, 'send.mjs')
  expect((await sender.end()).code).toBe(0)
  const got = async (path) => (await fetch(`${admin}/v1/test/${path}`)).json()
  await expect.poll(() => got('findings')).toMatchObject({ hasFailed: true })
  expect(await got('chaos')).toMatchObject({ seed: 5 })
  server.process.kill()
  expect(await server.end()).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('acks-zero'),
  })
})
