import { describe, expect, it } from 'vitest'
import { parseCluster, parseRun } from '../../../../src/cli/parse-serve.ts'
import { listenersOf } from '../../../../src/config/listeners.ts'
import { FREE, kafka, planned } from './planned.ts'

function environment(...pairs: readonly string[]): string[] {
  return ['environment:', ...pairs.map((pair) => `  - KAFKA_${pair}`)]
}

function indented(script: string): string[] {
  return script.split('\n').map((line) => `    ${line}`)
}

describe('a broker', () => {
  it.each([
    ['image: mirror.example:5000/confluentinc/cp-server:7.5@sha256:00'],
    ['image: confluentinc/confluent-local'],
    ['image: apache/kafka-native'],
    ['image: bitnamilegacy/kafka', 'command: /opt/bitnami/scripts/kafka/run.sh'],
    ['image: quay.io/debezium/kafka', 'command: start'],
    ['image: ottla:8.0.0', 'command: [--set, num.partitions=2]'],
    ['image: vectorized/redpanda'],
    ['image: shop/jmx'],
    ['build: .', ...environment('ADVERTISED_HOST_NAME=192.0.2.1')],
    [
      'image: apache/kafka',
      ...environment('ADVERTISED_LISTENERS=PLAINTEXT://_{HOSTNAME_COMMAND}:9092'),
    ],
    ['image: apache/kafka', ...environment('ADVERTISED_LISTENERS=A://host.docker.internal:9000')],
  ])('is found in %s', async (...lines) => {
    expect((await planned(kafka(...lines, 'ports: ["9000:9092"]'))).bootstrapServers).toBe(
      'localhost:9000',
    )
  })

  it('is none of the other services that share its image or its variables', async () => {
    const { ids, notes } = await planned(`${kafka('environment: &all [KAFKA_LISTENERS=A://:1]')}
  zk: {image: strimzi/kafka, command: [sh, -c, bin/zookeeper-server-start.sh]}
  cli: {image: apache/kafka, command: sleep infinity, environment: *all}
  kafka-ui: {image: provectuslabs/kafka-ui, environment: *all, ports: [8080]}
  web: {build: ., environment: *all, ports: [80]}
  rpk: {image: redpandadata/redpanda, command: cluster info}`)
    expect(ids).toEqual([[1]])
    expect(notes).toContain('services left out: zk, cli, kafka-ui, web, rpk\n')
  })

  it("has the options of Strimzi's command, and a mounted file", async () => {
    const start = 'bin/kafka-server-start.sh config/my.properties --override listeners=%%{L}'
    const { config, listeners } = await planned(
      kafka(
        'image: quay.io/strimzi/kafka',
        `command: [sh, -c, "export D=%%(date) && ${start} --override node.id=4"]`,
        'environment: {L: "OUT://0.0.0.0:1"}',
        'volumes: [./my.properties:/opt/kafka/config/my.properties]',
        'network_mode: host',
      ),
      { files: { '/app/my.properties': 'num.partitions=5' } },
    )
    expect([config.get('node.id'), config.get('num.partitions')]).toEqual([4, 5])
    expect(listeners).toEqual(['OUT PLAINTEXT 127.0.0.1:1'])
  })

  it("of Ottla's image has its services and its init file", async () => {
    const lines = ['image: ottla', 'environment: [OTTLA_WITH=console, OTTLA_INIT=/in/init.yaml]']
    const { config, initFile } = await planned(
      kafka(...lines, 'ports: ["80:8080"]', 'volumes: [.:/in]'),
    )
    expect([config.get('ottla.console.port'), initFile]).toEqual([80, '/app/init.yaml'])
    await expect(planned(kafka(...lines))).rejects.toThrow('/in/init.yaml is not mounted')
  })

  it('has the variables and files of its Dockerfile', async () => {
    const files = {
      '/app/k/Dockerfile':
        'FROM apache/kafka:4\nENV KAFKA_NODE_ID=3 \\\n  A=b\nCOPY server.properties /mnt/shared/config/',
      '/app/k/server.properties': 'num.partitions=5',
    }
    const { config } = await planned(kafka('build: {context: k}'), { files })
    expect([config.get('node.id'), config.get('num.partitions')]).toEqual([3, 5])
  })

  it("serves each published port, first the host's, and a port that a proxy publishes", async () => {
    const { listeners, notes } = await planned(
      `${kafka(
        ...environment(
          'ADVERTISED_LISTENERS=IN://kafka:1,OUT://localhost:2,VIA://localhost:3,NO://kafka:4',
        ),
        'ports: ["1:1", "20:2", "2:2", "9101:9101"]',
      )}  proxy: {image: toxiproxy, ports: ["3:3", "4:4"]}`,
    )
    expect(listeners.map((text) => text.replace(' PLAINTEXT 127.0.0.1', ''))).toEqual([
      ...['OUT:2', 'OUT_2:20', 'VIA:3', 'IN:1'],
    ])
    expect(notes).toContain('since no port is published: NO\n')
    expect(notes).toContain('ports left out: 9101')
  })

  it('has no setting that writes or connects elsewhere, and each is named', async () => {
    const outside = [
      ...['KAFKA_LOG_DIRS=/app/data', 'KAFKA_METADATA_LOG_DIR=/app/data', 'KAFKA_JMX_PORT=1'],
      ...[
        'OTTLA_REMOTE_STORAGE_URL=file:///app/data',
        'OTTLA_METRICS_PORT=2',
        'OTTLA_STORAGE=disk',
      ],
      ...['OTTLA_CONNECT_ALLOWED_FOLDERS=/app/data', 'KAFKA_NO_SUCH_KEY=hunter2'],
    ]
    const { nodes, notes } = await planned(
      kafka('image: ottla', `environment: ${JSON.stringify(outside)}`),
    )
    expect(JSON.stringify(nodes)).not.toMatch(/app\/data|metrics|"ottla.storage"/)
    for (const pair of outside) expect(notes).toContain(pair.split('=')[0])
    expect(notes).not.toContain('hunter2')
  })
})

describe('a cluster', () => {
  const node = (name: string, ...pairs: string[]) =>
    `  ${name}: {image: bitnami/kafka, environment: ${JSON.stringify(pairs.map((it) => `KAFKA_CFG_${it}`))}}`

  it('is formed by the brokers of one ZooKeeper and path', async () => {
    const text = [
      'services:',
      node('a', 'ZOOKEEPER_CONNECT=z1:2181,z2:2181', 'BROKER_ID=5'),
      node('b', 'ZOOKEEPER_CONNECT=z1:2181/other', 'BROKER_ID=5'),
      node('c', 'ZOOKEEPER_CONNECT=z2:2181'),
    ].join('\n')
    const { ids, config } = await planned(text)
    expect(ids).toEqual([[5, 1001], [5]])
    expect(config.get('controller.quorum.voters')).toHaveLength(2)
    expect((await planned(text, { isOneCluster: true })).notes).toContain('services left out: b')
    await expect(planned(text.replace('/other', ''))).rejects.toThrow(
      'line 3: b has the id 5, like a',
    )
  })

  it('keeps its separate controller, and the listeners for nodes need a login', async () => {
    const voters = 'CONTROLLER_QUORUM_VOTERS=9@c:9093'
    const { configs, bootstrapServers } = await planned(
      [
        'services:',
        node('c', 'NODE_ID=9', 'PROCESS_ROLES=controller', 'LISTENERS=CONTROLLER://:9093', voters),
        node('b', 'NODE_ID=1', 'PROCESS_ROLES=broker', voters),
      ].join('\n'),
    )
    expect(configs.map((config) => config.get('process.roles'))).toEqual([
      ['controller'],
      ['broker'],
    ])
    expect(bootstrapServers).toBe(`localhost:${FREE}`)
    const ofNodes = configs.flatMap(listenersOf).filter(({ acceptsNodes }) => acceptsNodes)
    expect(ofNodes.map((it) => it.securityProtocol)).toEqual(['SASL_PLAINTEXT', 'SASL_PLAINTEXT'])
  })
})

describe('security', () => {
  const sasl = (...pairs: string[]) => [
    'ports: ["1:1"]',
    ...environment('LISTENERS=SASL_PLAINTEXT://:1,PLAINTEXT://:2', ...pairs),
  ]
  const withFile = sasl(
    'SASL_ENABLED_MECHANISMS=PLAIN',
    'OPTS=-Djava.security.auth.login.config=/j/jaas',
  )
  const jaas = 'KafkaServer { x.PlainLoginModule required user_ann="a b"; };'

  it.each([
    ['volumes: [{type: bind, source: conf, target: /j}]'],
    ['configs: [{source: login, target: /j/jaas}]'],
    ['volumes: [./conf:/in:ro]', 'command: sh -c "cp /in/jaas /j/ && /etc/kafka/docker/run"'],
    [
      'command:',
      '  - sh',
      '  - -c',
      '  - |',
      ...indented(`cat <<EOF >/j/jaas\n${jaas}\nEOF\nrun.sh`),
    ],
  ])('has the users of a JAAS file from %s', async (...lines) => {
    const text = `${kafka(...withFile, ...lines)}configs: {login: {file: conf/jaas}}`
    const { config, listeners } = await planned(text, { files: { '/app/conf/jaas': jaas } })
    expect(listeners).toEqual(['SASL_PLAINTEXT SASL_PLAINTEXT 127.0.0.1:1'])
    expect(config.getFor('SASL_PLAINTEXT', 'sasl.jaas.config', 'plain.')).toContain(
      '"user_ann"="a b"',
    )
  })

  it.each([
    [withFile, '/j/jaas is not mounted from this machine'],
    [[...withFile, 'volumes: [./conf:/j]'], 'line 8: cannot read /app/conf/jaas'],
    [sasl('SASL_ENABLED_MECHANISMS=GSSAPI'), 'its login by GSSAPI needs another server'],
    [
      sasl(
        'SASL_ENABLED_MECHANISMS=OAUTHBEARER',
        'SASL_OAUTHBEARER_JWKS_ENDPOINT_URL=http://id/keys',
      ),
      'its login by OAUTHBEARER needs another server',
    ],
    [
      sasl('SASL_ENABLED_MECHANISMS=PLAIN'),
      'line 2: kafka, listener SASL_PLAINTEXT: sasl.jaas.config',
    ],
    [
      environment('LISTENERS=SSL://:1', 'SSL_KEYSTORE_LOCATION=/app/compose.yaml'),
      'is not mounted',
    ],
  ])('is never dropped from a listener: %#', async (lines, cause) => {
    await expect(planned(kafka(...lines))).rejects.toThrow(cause)
  })

  it('of the registry comes from its password file', async () => {
    const text = `${kafka()}
  schemas:
    image: confluentinc/cp-schema-registry
    ports: ["81:8085"]
    volumes: [".:/etc/r"]
    environment:
      SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8085
      SCHEMA_REGISTRY_AUTHENTICATION_METHOD: BASIC
      SCHEMA_REGISTRY_AUTHENTICATION_REALM: R
      SCHEMA_REGISTRY_AUTHENTICATION_ROLES: admin
      SCHEMA_REGISTRY_OPTS: -Djava.security.auth.login.config=/etc/r/jaas`
    const files = {
      '/app/jaas': 'R { M required file="/etc/r/users"; };',
      '/app/users': 'ann: a,admin\nbob: b,guest',
    }
    const { registries } = await planned(text, { files })
    expect(registries).toMatchObject([
      { host: '127.0.0.1', port: 81, users: new Map([['ann', 'a']]) },
    ])
    await expect(planned(text.replace('BASIC', 'BEARER'))).rejects.toThrow(
      'line 11: schemas: authentication.method=BEARER is not supported',
    )
  })

  it.each([
    [environment('PRINCIPAL_BUILDER_CLASS=my.Own'), 'line 5: kafka: principal.builder.class names'],
    [environment('AUTHORIZER_CLASS=my.Own'), 'Write authorizer.class.name'],
    [environment('LISTENER_NAME_OTHER_SSL_CLIENT_AUTH=required'), 'names no listener'],
    [
      sasl('SASL_ENABLED_MECHANISMS=SCRAM-SHA-256', 'SASL_SERVER_CALLBACK_HANDLER_CLASS=my.Own'),
      'its login by SCRAM-SHA-256 needs another server',
    ],
    [
      ['command: sh -c "sed -i \'1a authorizer.class.name=A\' a.properties; kafka-server-start a"'],
      'would lack the protection that sed writes',
    ],
    [
      [
        'image: redpandadata/redpanda',
        'command: sh -c "rpk redpanda config set redpanda.enable_sasl true; rpk redpanda start"',
      ],
      'start the broker with --set redpanda.enable_sasl=true',
    ],
  ])('is never left out with a setting: %#', async (lines, cause) => {
    await expect(planned(kafka(...lines))).rejects.toThrow(cause)
  })

  it('may be overridden with --set', async () => {
    const text = kafka(...environment('PRINCIPAL_BUILDER_CLASS=my.Own'))
    expect((await planned(text, { set: ['principal.builder.class='] })).ids).toEqual([[1]])
  })

  it('of a REST Proxy leaves out its port', async () => {
    const lines = ['image: confluentinc/confluent-local', 'ports: ["9092:9092", "82:8082"]']
    const { notes } = await planned(
      kafka(...lines, ...environment('REST_AUTHENTICATION_METHOD=BASIC')),
    )
    expect(notes).toContain('the service on port 8082 is left out')
    expect(notes).toContain('ports left out: 82')
  })
})

describe('Redpanda', () => {
  const flags = [
    '--kafka-addr in://0.0.0.0:9092,out://0.0.0.0:19092',
    '--advertise-kafka-addr=in://r:9092,out://localhost:19092',
    '--schema-registry-addr in://0.0.0.0:8081,out://0.0.0.0:18081',
    '--set redpanda.default_topic_partitions=4',
    '--smp 1',
  ]
  const redpanda = (command: string) =>
    kafka(
      'image: redpandadata/redpanda',
      `command: ${command}`,
      'ports: ["19092:19092", "18081:18081", "82:8082"]',
    )

  it.each([
    JSON.stringify(['redpanda', 'start', ...flags]),
    JSON.stringify(['redpanda start', ...flags.flatMap((flag) => flag.split(' '))]),
    `redpanda start ${flags.join(' ')}`,
  ])('has its listeners, registry, proxy and properties: %#', async (command) => {
    const second =
      '  b: {image: redpandadata/redpanda, command: redpanda start --seeds kafka:33145}'
    const { listeners, registries, config, ids, notes } = await planned(redpanda(command) + second)
    expect(listeners).toEqual(['OUT PLAINTEXT 127.0.0.1:19092'])
    expect(registries.map(({ port }) => port)).toEqual([18081])
    expect([config.get('ottla.http.port'), config.get('num.partitions'), ids]).toEqual([
      82,
      4,
      [[0, 1]],
    ])
    expect(notes).toContain('settings left out: --smp\n')
  })

  it.each([
    '--set redpanda.enable_sasl=true',
    '--set redpanda.kafka_api[1].authentication_method=sasl --set kafka_enable_authorization=true',
  ])('has logins and ACLs with %s', async (more) => {
    const all = [
      ...flags,
      more,
      '--set superusers=[ann]',
      '--set sasl_mechanisms=[SCRAM,OAUTHBEARER]',
    ]
    const text = `${redpanda(`redpanda start ${all.join(' ')}`)}    environment: [RP_BOOTSTRAP_USER=ann:a]`
    const { listeners, config, users } = await planned(text)
    expect(listeners).toEqual(['OUT SASL_PLAINTEXT 127.0.0.1:19092'])
    expect(config.getFor('OUT', 'sasl.enabled.mechanisms')).toEqual([
      'SCRAM-SHA-256',
      'SCRAM-SHA-512',
    ])
    expect(config.get('authorizer.class.name')).not.toBe('')
    expect(config.get('super.users')).toContain('User:ann')
    expect(users).toEqual([{ name: 'ann', password: 'a', mechanism: 'SCRAM-SHA-256' }])
  })
})

describe('the commands of a helper', () => {
  const helper = (script: string, files = {}) =>
    planned(
      [
        kafka(),
        '  init:',
        '    image: apache/kafka',
        '    volumes: [.:/s]',
        '    entrypoint: [sh, -c]',
        '    command:',
        '      - |',
        ...indented(script).map((line) => `    ${line}`),
      ].join('\n'),
      { files },
    )

  it.each([
    'kafka-topics --create --topic a --partitions 2 && kafka-topics.sh --topic=b \\\n --create',
    '# --create --topic no\necho --create --topic no\n(rpk topic create a -p 2 2>&1; rpk topic create b)',
    'P=2 T="a"\nfor t in %%T\ndo\n  /bin/kafka-topics --create --topic "%%t" --partitions %%P\ndone; rpk topic create --brokers k:1 b',
    'make() {\n  kafka-topics --create --topic %%1 --partitions %%{2:--1}\n}\nmake a 2\nmake b',
    'bash -e /s/topics.sh',
  ])('create topics: %#', async (script) => {
    const files = {
      '/app/topics.sh': 'if true; then rpk topic create -p 2 a; fi\r\nrpk topic create b',
    }
    const { topics, notes } = await helper(script, files)
    expect(topics.map(({ name, partitionCount }) => `${name}:${partitionCount}`)).toEqual([
      'a:2',
      'b:-1',
    ])
    expect(notes).not.toContain('warning')
  })

  it('give topics their configs, and no more replicas than there are brokers', async () => {
    const create =
      'kafka-topics --create --topic a --replication-factor 3 --config retention.ms=5 --config confluent.x=y'
    const { topics, notes } = await helper(create)
    expect(topics).toMatchObject([
      { replicationFactor: 1, configs: [{ name: 'retention.ms', value: '5' }] },
    ])
    expect(notes).toMatch(/settings left out: confluent.x\n[\s\S]*one on each broker: a/)
  })

  it('create SCRAM users', async () => {
    const { users } = await helper(`
kafka-storage format --add-scram 'SCRAM-SHA-512=[name="ann",password="a"]'
kafka-configs --alter --add-config 'SCRAM-SHA-256=[iterations=8192,password=b],SCRAM-SHA-512=[password=c]' --entity-type users --entity-name bob
rpk security user create cy -p d`)
    expect(
      users.map(({ name, password, mechanism }) => `${name} ${password} ${mechanism.slice(-3)}`),
    ).toEqual([...['ann a 512', 'bob b 256', 'bob c 512', 'cy d 256']])
  })

  it.each([
    ['for t in %%(cat list); do kafka-topics --create --topic %%t; done', 'the file /list'],
    ['kafka-topics --create --topic a --config retention.ms=soon', 'must be a whole number'],
    ['kafka-topics --create --topic a %%(more)', 'the result of more'],
    ['kafka-acls --add --allow-principal hunter2 --topic a', 'kafka-acls --add would fail'],
    ['kafka-topics --create\n  --topic a', 'kafka-topics --create would fail'],
    ['/in-image/all.sh', 'all.sh is not mounted from this machine'],
    ['java -jar seed.jar hunter2', 'java is not run'],
    ['rpk topic produce a < /s/records', 'rpk topic produce is not run'],
    ['f() { f; f; }; f', 'at the limit of depth'],
  ])('fail the start if they cannot be followed: %s', async (script, cause) => {
    const message = await helper(script).then(() => '', String)
    expect(message).toMatch(/compose.yaml line 9.*: init: .*add --skip-setup init;/)
    expect(message).toContain(cause)
    expect(message).not.toContain('hunter2')
  })
})

describe('other options', () => {
  it('override the file, and only the first broker has the services', async () => {
    const text = `${kafka(...environment('NUM_PARTITIONS=2', 'ZOOKEEPER_CONNECT=z', 'CREATE_TOPICS=a:1:2,b:1:2'), 'image: wurstmeister/kafka')}  b: {extends: kafka}`
    const topics = [{ name: 'a', partitionCount: 9, configs: [] }]
    const plan = await planned(text, { set: ['num.partitions=3'], services: ['http'], topics })
    expect(plan.configs.map((it) => [it.get('num.partitions'), it.get('ottla.http.port')])).toEqual(
      [
        [3, 0],
        [3, null],
      ],
    )
    expect(plan.topics).toMatchObject([{ partitionCount: 9 }, { name: 'b', replicationFactor: 2 }])
  })

  it('are refused if the file does their job', async () => {
    const refusal = 'cannot be combined with --compose'
    expect(() => parseRun('--compose f --port 1 -- x'.split(' '))).toThrow(`--port ${refusal}`)
    expect(() => parseCluster('--compose f -n 2'.split(' '))).toThrow(`--nodes ${refusal}`)
    expect(() => parseCluster(['--profile', 'a'])).toThrow('--profile needs --compose')
    await expect(planned(kafka(), { set: ['listeners=A://:1'] })).rejects.toThrow('cannot be set')
  })
})
