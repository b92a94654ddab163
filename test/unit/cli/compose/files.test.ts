import { describe, expect, it } from 'vitest'
import { FREE, IN_USE, kafka, planned, type Surroundings } from './planned.ts'

async function rackOf(lines: readonly string[], surroundings?: Surroundings) {
  return (await planned(kafka(...lines), surroundings)).config.get('broker.rack')
}

describe('variables', () => {
  it.each([
    ['%SET-%{SET}', 'a-a'],
    ['%{NONE:-b}%{EMPTY:-c}%{EMPTY-d}%{NONE-e}', 'bce'],
    ['%{SET:+b}%{EMPTY:+c}%{EMPTY+d}%{NONE+e}', 'bd'],
    ['%{NONE:-%{EMPTY:-%{SET}}x}', 'ax'],
    ['%{SET:?}%{EMPTY?}%{SET:-%{NONE:?}}', 'aa'],
    ['%%SET %%{SET} 5% x', `$SET \${SET} 5$ x`],
  ])('%s', async (text, expected) => {
    const variables = { SET: 'a', EMPTY: '' }
    expect(await rackOf([`environment: ["KAFKA_BROKER_RACK=${text}"]`], { variables })).toBe(
      expected,
    )
  })

  it.each([
    ['R=a # comment', 'a'],
    ['export R = a#b', 'a#b'],
    ['A=1\nR="%A \\"x\\" \\%A"', '1 "x" $A'],
    ["A=1\nR='%A # x'", '$A # x'],
    ['K="line\nR=no"\nR: b', 'b'],
    ['\uFEFFR=a\r\n', 'a'],
  ])('.env with %j', async (text, expected) => {
    const files = { '/app/.env': text }
    expect(await rackOf(['environment: {KAFKA_BROKER_RACK: "%R"}'], { files })).toBe(expected)
  })

  it('come from the shell before .env, and from environment before env_file', async () => {
    const { config } = await planned(
      kafka(
        'env_file: [one.env, {path: two.env}, {path: none.env, required: false}]',
        'environment: [KAFKA_BROKER_RACK=%R, KAFKA_NODE_ID]',
      ),
      {
        variables: { R: 'shell', KAFKA_NODE_ID: '7', KAFKA_COMPRESSION_TYPE: 'gzip' },
        files: {
          '/app/.env': 'R=file',
          '/app/one.env': 'KAFKA_BROKER_RACK=one\nKAFKA_NUM_PARTITIONS=1',
          '/app/two.env': 'KAFKA_NUM_PARTITIONS=2',
        },
      },
    )
    const keys = ['broker.rack', 'num.partitions', 'node.id', 'compression.type'] as const
    expect(keys.map((key) => config.get(key))).toEqual(['shell', 2, 7, 'producer'])
  })

  it('come from --env-file before COMPOSE_ENV_FILES, and from that before .env', async () => {
    const lines = ['environment: [KAFKA_BROKER_RACK=%A%B]']
    const files = { '/app/.env': 'A=1\nB=1', '/a.env': 'A=a', '/b.env': 'B=b%A' }
    const variables = { COMPOSE_ENV_FILES: '/a.env,/b.env' }
    expect(await rackOf(lines, { files, variables })).toBe('aba')
    expect(await rackOf(lines, { files, variables, envFiles: ['/b.env'] })).toBe('b')
    await expect(rackOf(lines, { envFiles: ['/no'] })).rejects.toThrow(
      '--env-file: cannot read /no',
    )
  })

  it('include the name of the project', async () => {
    const lines = ['environment: [KAFKA_BROKER_RACK=%COMPOSE_PROJECT_NAME]']
    expect(await rackOf(lines)).toBe('app')
    expect((await planned(`name: shop\n${kafka(...lines)}`)).config.get('broker.rack')).toBe('shop')
  })

  it('are named if a service that creates topics lacks them', async () => {
    const init =
      '  init: {image: apache/kafka, env_file: no.env, command: "kafka-topics --create --topic a%B"}'
    await expect(planned(kafka() + init)).rejects.toThrow('init: cannot read /app/no.env')
    const whole = kafka() + init.replace('env_file: no.env, ', '')
    expect((await planned(whole)).notes).toContain('are not set, and count as empty: B')
    await expect(planned(whole.replace('a%B', '%B'))).rejects.toThrow('are not set: B. To start')
  })

  it('and files that only other services lack do not stop the start', async () => {
    const app = '  app: {image: app, env_file: none.env, environment: ["A=%{SECRET:?}"]}'
    expect((await planned(kafka() + app)).notes).toContain('services left out: app')
  })
})

describe('the format', () => {
  it('has anchors and merge keys', async () => {
    const { config } = await planned(`
x-one: &one {KAFKA_BROKER_RACK: 010, KAFKA_NUM_PARTITIONS: 1}
x-two: &two {KAFKA_BROKER_RACK: two, KAFKA_NODE_ID: 2}
${kafka('environment:', '  KAFKA_NUM_PARTITIONS: 3', '  <<: [*one, *two]')}`)
    const keys = ['broker.rack', 'num.partitions', 'node.id'] as const
    expect(keys.map((key) => config.get(key))).toEqual(['8', 3, 2])
  })

  it.each([
    ['10_485_760', '10485760'],
    ['0x10', '16'],
    ['1.50', '1.5'],
    ['True', 'true'],
    ['"010"', '010'],
  ])('gives a container %s as %s', async (written, expected) => {
    expect(await rackOf([`environment: {KAFKA_BROKER_RACK: ${written}}`])).toBe(expected)
  })

  it('ends a command in one text where Compose does', async () => {
    const create = (name: string) => `kafka-topics --create --topic ${name}`
    const init = `  init: {image: apache/kafka, command: "${create('a')}; ${create('b')}"}`
    expect((await planned(kafka() + init)).topics).toMatchObject([{ name: 'a' }])
  })

  it('has several documents, which can replace and remove services', async () => {
    const { ids, config } = await planned(`${kafka('environment: [KAFKA_BROKER_RACK=a]')}
  b: {image: apache/kafka}
---
services: {b: !reset null, kafka: !override {image: apache/kafka, environment: [KAFKA_NODE_ID=2]}}
---`)
    expect([ids, config.get('broker.rack')]).toEqual([[[2]], null])
  })

  it('has include and extends, each with paths from its own folder', async () => {
    const { config, listeners } = await planned('include: [{path: sub/in.yaml}]', {
      files: {
        '/app/sub/.env': 'PORT=9000',
        '/app/sub/in.yaml': kafka(
          'extends: {file: ../base/base.yaml, service: kafka}',
          'ports: !override ["%PORT:9092"]',
        ),
        '/app/base/base.yaml': kafka('env_file: base.env', 'ports: ["1:9092"]'),
        '/app/base/base.env': 'KAFKA_BROKER_RACK=base',
      },
    })
    expect(config.get('broker.rack')).toBe('base')
    expect(listeners).toEqual(['PLAINTEXT PLAINTEXT 127.0.0.1:9000'])
  })

  it('lets a second file override the first', async () => {
    const { config } = await planned(kafka('environment: [KAFKA_NODE_ID=1, KAFKA_BROKER_RACK=a]'), {
      composeFiles: ['/app/compose.yaml', '/app/ci.yaml'],
      files: { '/app/ci.yaml': 'services: {kafka: {environment: {KAFKA_NODE_ID: 2}}}' },
    })
    expect([config.get('node.id'), config.get('broker.rack')]).toEqual([2, 'a'])
  })

  it('has profiles, of which the first with a broker is the default', async () => {
    const text = `services:
      a: {image: apache/kafka, profiles: [one], environment: [KAFKA_NODE_ID=1]}
      b: {image: apache/kafka, profiles: [two], environment: [KAFKA_NODE_ID=2]}`
    expect((await planned(text)).ids).toEqual([[1]])
    expect((await planned(text, { variables: { COMPOSE_PROFILES: 'x,two' } })).ids).toEqual([[2]])
    const both = { variables: { COMPOSE_PROFILES: 'one' }, profiles: ['two'] }
    expect((await planned(text, both)).ids).toEqual([[2]])
  })

  it('may be version 1, in UTF-16', async () => {
    const text = '\uFEFFkafka:\r\n  image: wurstmeister/kafka\r\n  ports:\r\n    - 9092:9092'
    expect((await planned(Buffer.from(text, 'utf16le'))).bootstrapServers).toBe('localhost:9092')
  })

  it('lets quoted texts and lists in brackets go on in any column', async () => {
    const lines = [
      'ports: [',
      '"9000:9092"',
      ']',
      'environment:',
      '  KAFKA_BROKER_RACK: "a',
      '',
      'b',
      '"',
    ]
    const { config, bootstrapServers } = await planned(kafka(...lines))
    expect([config.get('broker.rack'), bootstrapServers]).toEqual(['a\nb', 'localhost:9000'])
  })

  it.each([
    ['"0.0.0.0:9000:9092/tcp"', '127.0.0.1:9000'],
    ['"192.0.2.1:9000:9092"', '127.0.0.1:9000'],
    ['"127.0.0.2:9000:9092"', '127.0.0.2:9000'],
    ['"[::]:9000:9092", "9000:9092"', '127.0.0.1:9000'],
    ['"9000-9003:9090-9093"', '127.0.0.1:9002'],
    [`"${IN_USE}-7790:9092"`, `127.0.0.1:${IN_USE + 1}`],
    ['{target: 9092, published: "9000"}', '127.0.0.1:9000'],
    ['9092', `127.0.0.1:${FREE}`],
    ['"127.0.0.1::9092"', `127.0.0.1:${FREE}`],
    ['"9000:9092/udp"', `127.0.0.1:${FREE}`],
  ])('has the ports %s', async (ports, address) => {
    const { listeners } = await planned(kafka(`ports: [${ports}]`))
    expect(listeners).toEqual([`PLAINTEXT PLAINTEXT ${address}`])
  })
})

describe('a file that cannot be used', () => {
  const levels = Array.from(
    { length: 9 },
    (_, at) => `x-${at + 1}: &a${at + 1} [${`*a${at},`.repeat(9)}]`,
  )
  const many = (count: number, image: string) =>
    `services:\n${Array.from({ length: count }, (_, at) => `  s${at}: {image: ${image}}`).join('\n')}`
  it.each(
    [
      [kafka('environment:', '  A: hunter2: b'), 'line 5: this is not valid YAML'],
      [kafka('command: "hunter2'), 'this is not valid YAML: Missing closing "quote'],
      [kafka('environment: *none'), 'line 4: the alias has no anchor'],
      [kafka('environment: ["A=%{B:?hunter2}"]'), 'line 4: the variable B must be set'],
      [kafka('environment: ["A=hunter2%{"]'), 'line 4: a reference to a variable is not valid'],
      [kafka('environment:', '  - A: hunter2'), 'line 5: expected NAME: VALUE'],
      [kafka('environment:', '  KAFKA_NUM_PARTITIONS: many'), 'line 5: kafka: num.partitions=many'],
      [kafka('environment:', '  KAFKA_LISTENERS: nowhere'), 'line 5: kafka: listeners=nowhere'],
      [kafka('env_file: none.env'), 'line 4: cannot read /app/none.env: there is no such file'],
      [kafka('ports: ["x:9092"]'), 'line 4: "x" is not a port'],
      [
        kafka(`ports: ["${IN_USE}:9092"]`),
        `line 4: kafka cannot have the port ${IN_USE}: it is in use`,
      ],
      [
        `${kafka('ports: ["1:9092"]')}  b: {extends: kafka}`,
        'b cannot have the port 1: kafka has it',
      ],
      [kafka('extends: kafka'), 'line 4: extends leads in a circle'],
      ['include: [compose.yaml]', 'line 1: more than 100 files'],
      [
        'services:\n  db: {image: postgres}',
        'line 2: none of these services is Kafka or Redpanda: db',
      ],
      ['services:\n  ../up: {image: apache/kafka}', 'line 2: "../up" is not a valid name'],
      ['', 'line 1: expected a map'],
      [['x-0: &a0 x', ...levels].join('\n'), 'line 7: with its aliases, the file has more than'],
      [`#${' '.repeat(1 << 20)}`, 'it has more than 1048576 bytes'],
      [many(501, 'app'), 'line 502: there are more than 500 services'],
      [many(100, 'kafka'), 'line 101: there are more than 99 brokers'],
    ].map(([text = '', cause = '']) => ({ text, cause })),
  )('is refused with $cause', async ({ text, cause }) => {
    const error: Error = await planned(text).catch((thrown) => thrown)
    expect(error).toMatchObject({ name: 'UsageError', message: expect.stringContaining(cause) })
    expect(error.message).not.toContain('hunter2')
  })
})
