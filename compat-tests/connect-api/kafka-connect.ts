import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compatFolder } from '../runner/toolchains.ts'
import { kafkaClasspath, propertiesText } from '../servers/kafka-process.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'

export const SINK_CLASS = 'DiscardingSinkConnector'
const JSON_CONVERTER = 'org.apache.kafka.connect.json.JsonConverter'

/** Starts a distributed worker of Apache Kafka Connect, with the connector `SINK_CLASS`. */
export async function startKafkaConnect(brokers: string, folder: string) {
  const url = `http://127.0.0.1:${await freePort()}`
  const file = join(folder, 'connect.properties')
  const topics = ['config', 'offset', 'status'].flatMap((kind) => [
    [`${kind}.storage.topic`, `connect-${kind}`],
    [`${kind}.storage.replication.factor`, '1'],
  ])
  writeFileSync(
    file,
    propertiesText({
      'bootstrap.servers': brokers,
      'group.id': 'kafka-connect',
      listeners: url,
      'key.converter': JSON_CONVERTER,
      'value.converter': JSON_CONVERTER,
      'offset.flush.interval.ms': '500',
      'offset.storage.partitions': '1',
      'status.storage.partitions': '1',
      'plugin.discovery': 'service_load',
      ...Object.fromEntries(topics),
    }),
  )
  const classPath = `${kafkaClasspath()}:${compiledSink(folder)}`
  const java = ['-Xmx512m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classPath]
  const child = spawn('java', [...java, 'org.apache.kafka.connect.cli.ConnectDistributed', file], {
    stdio: 'ignore',
  })
  const ended = once(child, 'exit')
  const kill = () => void child.kill('SIGKILL')
  process.once('exit', kill)
  const isHealthy = async () => {
    if (child.exitCode !== null) throw new Error(`Kafka Connect ended with ${child.exitCode}`)
    return (await fetch(`${url}/health`).catch(() => undefined))?.ok
  }
  await until('Kafka Connect is healthy', isHealthy, 180_000)
  return {
    url,
    async stop() {
      kill()
      await ended
    },
  }
}

function compiledSink(folder: string): string {
  const classes = join(folder, 'classes')
  const services = join(classes, 'META-INF/services')
  mkdirSync(services, { recursive: true })
  writeFileSync(join(services, 'org.apache.kafka.connect.sink.SinkConnector'), SINK_CLASS)
  const source = join(compatFolder, `connect-api/${SINK_CLASS}.java`)
  execFileSync('javac', ['-proc:none', '-nowarn', '-d', classes, '-cp', kafkaClasspath(), source])
  return classes
}
