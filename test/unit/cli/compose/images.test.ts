import { describe, expect, it } from 'vitest'
import { selfSigned } from '../../../../src/security/self-signed.ts'
import { kafka, planned } from './planned.ts'

const service = (image: string, pairs: readonly string[], ...lines: string[]) =>
  kafka(`image: ${image}`, `environment: ${JSON.stringify(pairs)}`, ...lines)

describe('a variable', () => {
  it.each([
    ['apache/kafka', 'KAFKA_CFG_BROKER_RACK', null],
    ['apache/kafka', 'KAFKA_BROKER_RACK_FILE', null],
    ['confluentinc/cp-server', 'KAFKA_CFG_BROKER_RACK', null],
    ['confluentinc/confluent-local', 'KAFKA_CFG_BROKER_RACK', null],
    ['wurstmeister/kafka', 'KAFKA_CFG_BROKER_RACK', null],
    ['quay.io/debezium/kafka', 'KAFKA_CFG_BROKER_RACK', null],
    ['bitnamilegacy/kafka', 'KAFKA_BROKER_RACK', null],
    ['ubuntu/kafka', 'KAFKA_BROKER_RACK', null],
    ['bitnami/kafka', 'KAFKA_CFG_BROKER_RACK', 'a'],
    ['shop/kafka', 'KAFKA_CFG_BROKER_RACK', 'a'],
    ['ottla', 'KAFKA_CFG_BROKER_RACK', 'a'],
  ])('of %s, %s, gives the rack %s', async (image, name, rack) => {
    const { config, notes } = await planned(service(image, [`${name}=a`]))
    expect(config.get('broker.rack')).toBe(rack)
    expect(notes.includes(`without effect, as in their images: ${name}`)).toBe(rack === null)
  })

  it.each([
    ['wurstmeister/kafka', ['one']],
    ['debezium/kafka', ['two']],
    ['confluentinc/cp-kafka', []],
    ['bitnami/kafka', []],
  ])('of %s creates the topics %j', async (image, names) => {
    const pairs = ['KAFKA_CREATE_TOPICS=one:1:1', 'CREATE_TOPICS=two:1:1']
    expect((await planned(service(image, pairs))).topics.map(({ name }) => name)).toEqual(names)
  })

  it('that is ignored may have any value', async () => {
    const { notes } = await planned(service('apache/kafka', ['KAFKA_CREATE_TOPICS=a:b c']))
    expect(notes).toContain('as in their images: KAFKA_CREATE_TOPICS')
  })

  it("of Bitnami's image wins in its short form, and loses to a mounted file", async () => {
    const pairs = ['KAFKA_NUM_PARTITIONS=2', 'KAFKA_CFG_NUM_PARTITIONS=3']
    const countOf = async (...lines: string[]) => {
      const files = { '/app/server.properties': 'num.partitions=4' }
      const { config } = await planned(service('bitnami/kafka', pairs, ...lines), { files })
      return config.get('num.partitions')
    }
    expect([await countOf(), await countOf('volumes: [.:/bitnami/kafka/config]')]).toEqual([2, 4])
  })

  it("of Strimzi's image counts only where the command uses it", async () => {
    const { config, notes } = await planned(
      service(
        'quay.io/strimzi/kafka',
        ['KAFKA_NUM_PARTITIONS=2', 'KAFKA_BROKER_RACK=a'],
        'command: sh -c "bin/kafka-server-start.sh x --override broker.rack=%%KAFKA_BROKER_RACK"',
      ),
    )
    expect([config.get('num.partitions'), config.get('broker.rack')]).toEqual([1, 'a'])
    expect(notes).toMatch(/as in their images: KAFKA_NUM_PARTITIONS$/m)
  })

  it.each([
    ['KAFKA_CFG_PROCESS_ROLES=broker,controller'],
    ['KAFKA_LISTENERS=IN://:2', 'KAFKA_ADVERTISED_LISTENERS=OUT://localhost:1'],
  ])('counts, with a warning, if nothing starts without it: %s', async (...more) => {
    const pairs = ['KAFKA_CFG_LISTENERS=OUT://:1', ...more]
    const { listeners, notes } = await planned(service('apache/kafka', pairs, 'ports: ["1:1"]'))
    expect(listeners).toEqual(['OUT PLAINTEXT 127.0.0.1:1'])
    expect(notes).toMatch(/warning: .* gets what its image ignores: KAFKA_CFG_LISTENERS/)
  })
})

describe('an image', () => {
  it('reads only its own file of settings', async () => {
    const files = { '/app/server.properties': 'num.partitions=4' }
    const { config, notes } = await planned(
      service('confluentinc/cp-kafka', [], 'volumes: [.:/mnt/shared/config]'),
      { files },
    )
    expect(config.get('num.partitions')).toBe(1)
    expect(notes).toContain('as in their images: /mnt/shared/config/server.properties')
  })

  it('of Ubuntu takes options as its command, and has a ZooKeeper', async () => {
    const { ids } = await planned(`services:
      a: {image: ubuntu/kafka, command: /etc/kafka/server.properties --override broker.id=3}
      b: {image: ubuntu/kafka, command: /etc/kafka/server.properties --override broker.id=4}`)
    expect(ids).toEqual([[3, 4]])
  })

  it.each([
    [[], 'user:bitnami'],
    [['KAFKA_CLIENT_USERS=ann'], 'ann:bitnami'],
    [['KAFKA_CLIENT_PASSWORDS=a'], 'user:a'],
    [['KAFKA_CFG_SASL_JAAS_CONFIG=x.PlainLoginModule required user_ann="a";'], null],
  ])('of Bitnami with %j has the users %s', async (more, users) => {
    const pairs = ['KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1', ...more]
    const { config, notes } = await planned(service('bitnami/kafka', pairs))
    expect(config.get('ottla.sasl.users')).toBe(users)
    expect(notes).not.toMatch(/bitnami|left out/)
  })
})

describe('client certificates', () => {
  const { privateKey, certificate } = selfSigned(['localhost'], Date.now())
  const files = { '/app/key.pem': privateKey + certificate, '/app/trust.pem': certificate }
  const secured = (protocol: string) => [
    'KAFKA_LISTENERS=OUT://:1',
    `KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OUT:${protocol}`,
    'KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256',
    'KAFKA_SSL_KEYSTORE_LOCATION=/etc/kafka/secrets/key.pem',
    'KAFKA_SSL_TRUSTSTORE_LOCATION=/etc/kafka/secrets/trust.pem',
    'KAFKA_SSL_CLIENT_AUTH=required',
  ]
  const mount = 'volumes: [.:/etc/kafka/secrets]'

  it.each([
    ['apache/kafka', 'SSL', [], 'required'],
    ['apache/kafka', 'SASL_SSL', [], 'none'],
    ['apache/kafka', 'SASL_SSL', ['KAFKA_LISTENER_NAME_OUT_SSL_CLIENT_AUTH=required'], 'required'],
    ['ottla', 'SASL_SSL', [], 'required'],
  ])('of %s with %s and %j are %s', async (image, protocol, more, rule) => {
    const text = service(image, [...secured(protocol), ...more], mount)
    const { config, notes } = await planned(text, { files })
    expect(config.getFor('OUT', 'ssl.client.auth')).toBe(rule)
    expect(notes.includes('Kafka ignores ssl.client.auth: OUT')).toBe(rule === 'none')
  })
})

it("finds a key store that is no text in the folder of Bitnami's image", async () => {
  const text = kafka(
    'image: bitnami/kafka',
    'ports: [9092:9092]',
    'volumes: [./certs:/opt/bitnami/kafka/config/certs]',
    'environment: [KAFKA_CFG_LISTENERS=SSL://:9092]',
  )
  const store = Buffer.from('feedfeed', 'hex')
  const files = { '/app/certs/kafka.keystore.jks': store, '/app/certs/kafka.truststore.jks': store }
  await expect(planned(text, { files })).rejects.toThrow('.jks ends too early')
})

describe('a Dockerfile', () => {
  const script = 'kafka-topics.sh --bootstrap-server kafka:9092 --create --topic "%TOPIC"'
  const built = (dockerfile: string, keys = '') =>
    planned(
      `services:\n  topics: {build: {context: ., args: [T=orders]}, ${keys}}\n  kafka: {image: apache/kafka}`,
      { files: { '/app/Dockerfile': dockerfile, '/app/make.sh': script } },
    )
  const from = 'ARG V=4\nFROM apache/kafka:%V AS base\nARG T\nENV A=b \\\n# note\n  TOPIC="%{T}"\n'

  it.each([
    ['COPY make.sh /\nENTRYPOINT ["bash", "/make.sh"]', ''],
    ['WORKDIR /in\nCOPY --chmod=755 *.sh .\nCMD ./make.sh', ''],
    ['COPY . /\nENTRYPOINT ["sh"]\nFROM base\nCMD ["/none.sh"]', 'command: [/make.sh]'],
    [`COPY <<'END' /own.sh\n${script}\nEND\nCMD ["/own.sh"]`, ''],
    ['COPY ["make.sh", "/"]\nCMD ["sleep"]', 'entrypoint: [sh, /make.sh]'],
  ])('with a command of its own makes topics, and no broker: %#', async (rest, keys) => {
    const { ids, nodes, topics } = await built(from + rest, keys)
    expect([ids, nodes[0]?.service]).toEqual([[[1]], 'kafka'])
    expect(topics.map(({ name }) => name)).toEqual(['orders'])
  })

  it('has a limited number of steps', async () => {
    const files = { '/app/Dockerfile': `FROM apache/kafka\nCOPY ${'a '.repeat(400_000)}/` }
    await expect(planned(kafka('build: .'), { files })).rejects.toThrow(
      'line 2: there are more than',
    )
  })

  it('may start a broker with a command that cannot be read', async () => {
    const dockerfile = 'FROM apache/kafka\nCMD ["/in-image"]'
    expect((await built(dockerfile, 'ports: ["1:9092"]')).ids).toEqual([[1], [1]])
    const alone = await planned(kafka('build: .'), { files: { '/app/Dockerfile': dockerfile } })
    expect(alone.ids).toEqual([[1]])
  })
})
