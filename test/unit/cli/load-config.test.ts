import { describe, expect, it } from 'vitest'
import { loadConfig } from '../../../src/cli/load-config.ts'
import { parseServe } from '../../../src/cli/parse-serve.ts'
import { listenersOf, nodeListeners, printEndpoint } from '../../../src/config/listeners.ts'

const files: Record<string, string> = {
  'server.properties':
    'num.partitions=2\nlog.dirs=/file\nmessage.max.bytes=2\nlisteners=PLAINTEXT://:1',
  'broken.properties': '\n\nbroker.rack=\\u12',
}

function load(argv: string, variables: Record<string, string> = {}) {
  const options = parseServe(argv.split(' ').filter((word) => word !== ''))
  return loadConfig(options, variables, (path) => {
    const text = files[path]
    if (text === undefined) throw new Error(`ENOENT: no such file or directory, open '${path}'`)
    return text
  })
}

describe('loadConfig', () => {
  it('gives the command line precedence over environment, file and defaults', () => {
    const { config } = load('-c server.properties --set num.partitions=4', {
      KAFKA_NUM_PARTITIONS: '3',
      KAFKA_MESSAGE_MAX_BYTES: '3',
    })
    expect(config.get('num.partitions')).toBe(4)
    expect(config.get('message.max.bytes')).toBe(3)
    expect(config.get('log.dirs')).toEqual(['/file'])
    expect(config.get('default.replication.factor')).toBe(1)
  })

  it('replaces references to variables and files by what they contain', () => {
    const the = (reference: string) => `\${${reference}}`
    const kind = (name: string) => `org.apache.kafka.common.config.provider.${name}ConfigProvider`
    files['secrets.properties'] = 'rack=r1\nrack=r2'
    files['/run/secrets/limit'] = '7'
    const settings = (rack: string) =>
      [
        'config.providers=env,file,dir,other',
        `config.providers.env.class=${kind('EnvVar')}`,
        `config.providers.file.class=${kind('File')}`,
        `config.providers.dir.class=${kind('Directory')}`,
        'config.providers.other.class=com.example.Vault',
        `broker.rack=${rack}`,
        `num.partitions=${the('dir:/run/secrets:limit')}`,
      ].join('\n')
    const rackOf = (text: string) => {
      files['provided.properties'] = settings(text)
      const { config } = load('-c provided.properties', {
        ZONE: 'a',
        KAFKA_LOG_DIRS: `/${the('env:ZONE')}`,
      })
      expect(config.notices.unknown).toEqual([])
      expect(config.get('num.partitions')).toBe(7)
      expect(config.get('log.dirs')).toEqual(['/a'])
      return config.get('broker.rack')
    }
    expect(rackOf(`${the('env:ZONE')}-${the('file:secrets.properties:rack')}`)).toBe('a-r2')
    expect(rackOf(the('none:x'))).toBe(the('none:x'))
    expect(() => rackOf(the('env:MISSING'))).toThrow(
      `provided.properties line 6: broker.rack needs ${the('env:MISSING')}, which does not exist`,
    )
    expect(() => rackOf(the('file:nowhere:x'))).toThrow('which cannot be read: no such file')
    expect(() => rackOf(the('other:x'))).toThrow('com.example.Vault is not supported')
  })

  it('replaces references on the command line, and none that a later setting replaces', () => {
    files['provided.properties'] = [
      'config.providers=env',
      'config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider',
      `broker.rack=\${env:MISSING}`,
    ].join('\n')
    const argv = `-c provided.properties --set broker.rack=\${env:ZONE}`
    expect(load(argv, { ZONE: '$&a' }).config.get('broker.rack')).toBe('$&a')
  })

  it('has defaults that do not interfere with Kafka: ./data, this machine only, synced', () => {
    const { config } = load('')
    expect(config.get('log.dirs')).toEqual(['data'])
    expect(listenersOf(config).map(printEndpoint)).toEqual(['PLAINTEXT://127.0.0.1:9092'])
    expect(config.get('ottla.flush.policy')).toBe('sync')
    expect(config.get('ottla.storage')).toBe('disk')
  })

  it('converts the short options to settings', () => {
    const { config } = load('--data-dir /x -c server.properties --host 0.0.0.0')
    expect(config.get('log.dirs')).toEqual(['/x'])
    expect(config.get('listeners')).toBe('PLAINTEXT://0.0.0.0:1')
    expect(load('--memory').config.get('ottla.storage')).toBe('memory')
    expect(load('-p 0').config.get('listeners')).toBe('PLAINTEXT://127.0.0.1:0')
  })

  it.each([
    ['listeners=PLAINTEXT://:1', 'advertised.listeners=PLAINTEXT://localhost:1', 2],
    ['listeners=PLAINTEXT://:1', 'advertised.listeners=PLAINTEXT://outside:7', 7],
    ['ottla.default.host=0.0.0.0', 'advertised.listeners=PLAINTEXT://outside:7', 7],
  ])('--port 2 with %s and %s sends clients to port %i', (listening, advertising, port) => {
    const { config } = load(`--port 2 --set ${listening} --set ${advertising}`)
    expect(listenersOf(config)).toMatchObject([{ port: 2, advertised: { port } }])
  })

  it("takes the log level from the option, or else from the container's environment", () => {
    expect(load('').logLevel).toBe('info')
    expect(load('', { KAFKA_LOG4J_ROOT_LOGLEVEL: 'WARN' }).logLevel).toBe('warn')
    expect(load('--log-level trace', { KAFKA_LOG4J_ROOT_LOGLEVEL: 'WARN' }).logLevel).toBe('trace')
  })

  it.each([
    ['-c nowhere', 'cannot read the configuration file nowhere: no such file or directory'],
    ['-c broken.properties', 'broken.properties line 3: \\u needs four hexadecimal digits'],
    ['--set num.partitions=x', '--set: num.partitions=x must be a whole number'],
    ['--chaos-only redeliver', '--chaos-only: ottla.chaos.only=redeliver '],
    ['--check --check-fail twice', '--check-fail: ottla.check.fail=twice has an unknown kind'],
    ['--seed 1', '--seed: ottla.chaos.seed=1 needs --chaos'],
    ['--chaos-only backlog --set ottla.chaos.only=x', '--set: ottla.chaos.only=x '],
    ['--data-dir a,b', '--data-dir: log.dirs=a,b contains a comma'],
    [
      '-p 1 --set listeners=A://:1,B://:2',
      '--set: listeners=A://:1,B://:2 has several listeners, but --host and --port support only one; use --set listeners=…',
    ],
  ])('ottla %s prints a one-line error', (argv, message) => {
    expect(() => load(argv)).toThrow(message)
  })
})

describe('--user', () => {
  it("keeps the protocol of the controllers' listener on a node that is only a broker", () => {
    const { config } = load('--user ann:a', {
      KAFKA_PROCESS_ROLES: 'broker',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'QUORUM',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'QUORUM:SSL',
    })
    expect(nodeListeners(config).ofControllers?.securityProtocol).toBe('SSL')
  })

  function protocolsOf(argv: string) {
    return listenersOf(load(argv).config).map(({ securityProtocol }) => securityProtocol)
  }

  it('requires clients to authenticate as one of the users', () => {
    const { config } = load('--user ann:a:b --user bob:c --port 1')
    expect(config.get('ottla.sasl.users')).toBe('ann:a:b,bob:c')
    expect(config.get('sasl.enabled.mechanisms')).toEqual([
      'PLAIN',
      'SCRAM-SHA-256',
      'SCRAM-SHA-512',
    ])
    expect(protocolsOf('--user ann:a --port 1')).toEqual(['SASL_PLAINTEXT'])
    expect(protocolsOf('--user ann:a --set listeners=SSL://:1')).toEqual(['SASL_SSL'])
    expect(protocolsOf('--user ann:a --set listeners=SASL_SSL://:1')).toEqual(['SASL_SSL'])
  })

  it('does not change the listeners of nodes', () => {
    const keys =
      '--set listeners=PLAINTEXT://:1,CONTROLLER://:2 --set controller.listener.names=CONTROLLER'
    expect(protocolsOf(`${keys} --user ann:a`)).toEqual(['SASL_PLAINTEXT', 'PLAINTEXT'])
  })

  it('yields to --set', () => {
    const { config } = load('--user ann:a --set sasl.enabled.mechanisms=PLAIN')
    expect(config.get('sasl.enabled.mechanisms')).toEqual(['PLAIN'])
  })

  it('never prints a password', () => {
    expect(() => load('--user secret')).toThrow('--user must be NAME:PASSWORD')
    expect(() => load('--user ann:secret,b')).toThrow(/^(?!.*secret).*ann.*comma/)
  })
})

describe('KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS', () => {
  it('define users for all mechanisms, unless other keys override them', () => {
    const lists = { KAFKA_CLIENT_USERS: 'ann,bob', KAFKA_CLIENT_PASSWORDS: 'a;b' }
    const { config } = load('', lists)
    expect(config.get('ottla.sasl.users')).toBe('ann:a,bob:b')
    expect(config.get('sasl.enabled.mechanisms')).toHaveLength(3)
    const own = load('', { ...lists, KAFKA_CFG_SASL_ENABLED_MECHANISMS: 'PLAIN' })
    expect(own.config.get('sasl.enabled.mechanisms')).toEqual(['PLAIN'])
  })

  it('must have the same length', () => {
    const lists = { KAFKA_CLIENT_USERS: 'ann,bob', KAFKA_CLIENT_PASSWORDS: 'secret' }
    expect(() => load('', lists)).toThrow(/^(?!.*=secret).*has 2 names, .* has 1 passwords$/)
  })
})
