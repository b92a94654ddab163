import { equal, match } from 'node:assert/strict'
import { check } from '../runner/check.ts'
import { docker, registerSchema, useRestProxy, withContainer, writeAndRead } from './docker.ts'
import { image } from './images.ts'

/**
 * How a Testcontainers module starts a Kafka image, for languages in which the module itself is not
 * tested here.
 */
interface Starter {
  readonly module: string
  readonly shell: readonly string[]
  readonly script: string
  readonly variables: readonly string[]
  /**
   * Returns the start script, which the module writes as the image's user once the engine has
   * assigned the port.
   */
  readonly commands: (address: string) => string
  readonly says: string
}

const kraft = [
  'CLUSTER_ID=5L6g3nShT-eMCtK--X86sw',
  'KAFKA_PROCESS_ROLES=broker,controller',
  'KAFKA_BROKER_ID=1',
  'KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094',
  'KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER',
  'KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094',
  'KAFKA_INTER_BROKER_LISTENER_NAME=BROKER',
  'KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1',
  'KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0',
  'KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807',
]

const starters: readonly Starter[] = [
  {
    module: '.NET',
    shell: ['/bin/sh', '-c'],
    script: '/tmp/testcontainers.sh',
    variables: kraft,
    // The module writes the trailing comma.
    commands: (address) => `#!/bin/bash
export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://${address},BROKER://localhost:9093,
exec /etc/kafka/docker/run`,
    says: 'Transitioning from RECOVERY to RUNNING',
  },
  {
    module: '.NET with ZooKeeper',
    shell: ['/bin/sh', '-c'],
    script: '/tmp/testcontainers.sh',
    variables: [
      'KAFKA_BROKER_ID=1',
      'KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093',
      'KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
      'KAFKA_INTER_BROKER_LISTENER_NAME=BROKER',
      'KAFKA_ZOOKEEPER_CONNECT=localhost:2181',
    ],
    commands: (address) => `#!/bin/bash
echo clientPort=2181 > zookeeper.properties
zookeeper-server-start zookeeper.properties &
export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://${address},BROKER://localhost:9093
echo > /etc/confluent/docker/ensure
/etc/confluent/docker/run`,
    says: '[KafkaServer id=1] started',
  },
  {
    module: 'Rust, for apache/kafka,',
    shell: ['bash', '-c'],
    script: '/opt/kafka/testcontainers_start.sh',
    variables: kraft,
    commands: (address) => `#!/usr/bin/env bash
export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://${address},BROKER://localhost:9093
/etc/kafka/docker/run`,
    says: 'Kafka Server started',
  },
]

async function startAs(starter: Starter): Promise<void> {
  const { shell, script, variables, commands, says } = starter
  const [entrypoint = '', ...options] = shell
  const loop = `while [ ! -f ${script} ]; do sleep 0.1; done; bash ${script}`
  const env = variables.flatMap((variable) => ['--env', variable])
  const parameters = ['--publish', '9092', ...env, '--entrypoint', entrypoint, image]
  await withContainer([...parameters, ...options, loop], async (container) => {
    const address = await container.address()
    await container.execute(
      'bash',
      '-c',
      `cat > ${script}.new <<'END'\n${commands(address)}\nEND\nmv ${script}.new ${script}`,
    )
    await container.says(says)
    await writeAndRead(address)
  })
}

/** The suite `containers-rust` has the module itself. */
async function startAsRustDefault(): Promise<void> {
  const variables = [
    'KAFKA_BROKER_ID=1',
    'KAFKA_ZOOKEEPER_CONNECT=localhost:2181',
    'KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092',
    'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9093,BROKER://localhost:9092',
    'KAFKA_INTER_BROKER_LISTENER_NAME=BROKER',
  ].flatMap((variable) => ['--env', variable])
  const script = `echo clientPort=2181 > zookeeper.properties
zookeeper-server-start zookeeper.properties &
cd /etc/confluent/docker && . ./bash-config && ./configure && ./launch`
  const parameters = ['--publish', '9093', ...variables, image, '/bin/bash', '-c', script]
  await withContainer(parameters, async (container) => {
    const changed = 'Checking need to trigger auto leader balancing'
    const address = await container.address(9093)
    await container.says('Creating new log file')
    equal((await docker('logs', container.id)).includes(changed), false)
    await container.execute(
      ...['kafka-configs', '--alter', '--bootstrap-server', '0.0.0.0:9092'],
      ...['--entity-type', 'brokers', '--entity-name', '1', '--add-config'],
      `advertised.listeners=[PLAINTEXT://${address},BROKER://localhost:9092]`,
    )
    await container.says(changed)
    await writeAndRead(address)
  })
}

/**
 * Data directories of other images, so that the volumes of existing compose files contain the data.
 */
const VOLUMES = [
  '/var/lib/kafka/data',
  '/bitnami/kafka',
  '/tmp/kraft-combined-logs',
  '/var/lib/redpanda/data',
]
const READY = 'Kafka Server started'

/** Tests that modules, compose files and scripts written for other images work with this one. */
export async function contracts(): Promise<void> {
  for (const starter of starters) {
    await check('network', `starts as the module for ${starter.module} starts it`, () =>
      startAs(starter),
    )
  }

  await check('network', 'starts as the default module for Rust starts it', startAsRustDefault)

  await check('admin', 'prints a page that a message names', async () => {
    const help = ['ottla', 'help', 'docs/operating/recovery.md']
    match(await docker('run', '--rm', image, ...help), /^# Recovery$/m)
  })

  for (const place of VOLUMES) {
    await check('restart', `keeps its data in a volume at ${place}`, async () => {
      const volume = await docker('volume', 'create')
      const parameters = ['--volume', `${volume}:${place}`, image]
      await withContainer(parameters, async (container) => {
        await container.says(READY)
        await container.execute('kafka-topics', '--create', '--topic', 'kept')
      })
      await withContainer(parameters, async (container) => {
        await container.says(READY)
        match(await container.execute('kafka-topics', '--list'), /^kept$/m)
      })
      await docker('volume', 'rm', volume)
    })
  }

  await check(
    'network',
    'one listener has separate addresses for the host, other containers and itself',
    async () => {
      const network = await docker('network', 'create', `ottla-${process.pid}`)
      // GitHub's runner uses these options for `services:`.
      const place = ['--network', network, '--network-alias', 'kafka', '--publish', '9092:9092']
      await withContainer([...place, image], async (container) => {
        await container.says(READY)
        await writeAndRead('localhost:9092')
        const list = ['kafka-topics.sh', '--list', '--bootstrap-server']
        match(await container.execute(...list, 'localhost:9092'), /^orders$/m)
        const sibling = ['run', '--rm', '--network', network, image]
        match(await docker(...sibling, ...list, 'kafka:9092'), /^orders$/m)
      })
      await docker('network', 'rm', network)
    },
  )

  await check(
    'network',
    'has a schema registry, wherever its advertised address leads',
    async () => {
      const variables = [
        ...['--env', 'OTTLA_SCHEMA_REGISTRY_PORT=8081'],
        ...['--env', 'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:1'],
      ]
      await withContainer(['--publish', '8081', ...variables, image], async (container) => {
        await container.says(READY)
        await registerSchema(`http://${await container.address(8081)}`)
      })
    },
  )

  await check('network', 'starts the services that OTTLA_WITH names', async () => {
    const ports = ['--publish', '8080', '--publish', '8081']
    await withContainer(
      [...ports, '--env', 'OTTLA_WITH=registry,console', image],
      async (container) => {
        await container.says(READY)
        await registerSchema(`http://${await container.address(8081)}`)
        const topics = await fetch(`http://${await container.address(8080)}/api/topics`)
        match(await topics.text(), /"_schemas"/)
      },
    )
  })

  await check(
    'network',
    "is a schema registry alone, with the variables of Confluent's",
    async () => {
      const network = await docker('network', 'create', `ottla-${process.pid}`)
      const place = ['--network', network, '--network-alias']
      await withContainer([...place, 'broker', image], async (broker) => {
        const servers = 'SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS=PLAINTEXT://broker:9092'
        const parameters = [...place, 'registry', '--publish', '8081', '--env', servers, image]
        await withContainer(parameters, async (registry) => {
          await registry.says('Server started, listening for requests')
          await registerSchema(`http://${await registry.address(8081)}`)
          await registry.execute('healthcheck')
        })
        match(await broker.execute('kafka-topics', '--list'), /^_schemas$/m)
      })
      await docker('network', 'rm', network)
    },
  )

  await check('network', 'is healthy for its own and for common health checks', async () => {
    await withContainer([image], async (container) => {
      await container.says(READY)
      await container.execute('healthcheck')
      await container.execute('nc', '-z', 'localhost', '9092')
      await container.execute('bash', '-c', '</dev/tcp/localhost/9092')
      await container.execute('cub', 'kafka-ready', '-b', 'localhost:9092', '1', '20')
      const checks = ['kafka-topics --list', 'kafka-broker-api-versions', 'kafka-topics.sh --list']
      for (const each of checks) {
        await container.execute('sh', '-c', `${each} --bootstrap-server localhost:9092`)
      }
      match(await container.execute('rpk', 'cluster', 'health'), /Healthy:.+true/)
      await container.execute('rpk', 'topic', 'create', 'orders')
      match(await container.execute('rpk', 'topic', 'list'), /orders/)
    })
  })

  await check('network', 'starts with the commands of Redpanda compose files', async () => {
    const ports = [
      '--publish',
      '19092:19092',
      '--publish',
      '9644',
      '--publish',
      '18081',
      '--publish',
      '18082',
    ]
    const command = [
      'redpanda start',
      '--kafka-addr internal://0.0.0.0:9092,external://0.0.0.0:19092',
      '--advertise-kafka-addr internal://redpanda-0:9092,external://localhost:19092',
      '--schema-registry-addr internal://0.0.0.0:8081,external://0.0.0.0:18081',
      '--pandaproxy-addr internal://0.0.0.0:8082,external://0.0.0.0:18082',
      '--advertise-pandaproxy-addr internal://redpanda-0:8082,external://localhost:18082',
      '--smp 1',
    ]
    await withContainer([...ports, image, ...command], async (container) => {
      await container.says('Successfully started Redpanda!')
      await writeAndRead('localhost:19092')
      const status = await fetch(`http://${await container.address(9644)}/v1/status/ready`)
      match(await status.text(), /ready/)
      await registerSchema(`http://${await container.address(18081)}`)
      await useRestProxy(`http://${await container.address(18082)}`)
    })
  })

  await check(
    'network',
    'starts with a single address without a name, as Redpanda does',
    async () => {
      const command = ['redpanda', 'start', '--kafka-addr', '0.0.0.0:9092']
      const advertised = '--advertise-kafka-addr=localhost:9092'
      const parameters = [
        '--publish',
        '9092:9092',
        '--publish',
        '8082',
        image,
        ...command,
        advertised,
      ]
      await withContainer(parameters, async (container) => {
        await container.says('Successfully started Redpanda!')
        await writeAndRead('localhost:9092')
        await useRestProxy(`http://${await container.address(8082)}`)
      })
    },
  )

  await check('security', 'runs as any user, and writes only to its volume', async () => {
    const parameters = ['--user', '12345', '--read-only', '--publish', '9092']
    const data = ['--tmpfs', '/var/lib/kafka/data:mode=1777']
    await withContainer([...parameters, ...data, image], async (container) => {
      await container.says(READY)
      equal(await container.execute('id', '-u'), '12345')
      await container.execute('kafka-topics', '--create', '--topic', 'orders')
    })
  })

  await check(
    'admin',
    'options override variables, which override a mounted server.properties',
    async () => {
      const file = 'num.partitions=2\\ndefault.replication.factor=1\\nbroker.rack=a'
      const script = `printf '${file}' > /mnt/shared/config/server.properties; exec entrypoint.sh --topic x --set broker.rack=c`
      const variables = ['--env', 'KAFKA_NUM_PARTITIONS=3', '--env', 'KAFKA_BROKER_RACK=b']
      await withContainer([...variables, image, 'bash', '-c', script], async (container) => {
        await container.says(READY)
        const local = ['--bootstrap-server', 'localhost:9092']
        const topic = await container.execute('kafka-topics', '--describe', '--topic', 'x')
        match(topic, /PartitionCount: 3/)
        const versions = await container.execute('kafka-broker-api-versions', ...local)
        match(versions, /rack: c/)
      })
    },
  )
}
