import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { kafkaJars, SHORT_LIVED_JVM } from '../runner/toolchains.ts'
import { BrokerProcess } from './broker-process.ts'
import type { Settings } from './server.ts'

/** Class path of the broker and all console tools. */
export function kafkaClasspath(version?: string): string {
  return join(kafkaJars(version), '*')
}

/** JVM options of Kafka's start script, and its variable for others. */
const collector = process.env['KAFKA_JVM_PERFORMANCE_OPTS']?.split(' ') ?? [
  '-server',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
]

export interface KafkaProcessOptions {
  /** Must contain `log.dirs`. */
  readonly properties: Settings & { readonly 'log.dirs': string }
  /** Port of the listener for clients or, on a controller without a broker, for other nodes. */
  readonly port: number
  readonly folder: string
  readonly clusterId: string
  /** Maximum heap size, such as `1G`. */
  readonly heap: string
  /** Added to the class path. */
  readonly moreJars?: string | undefined
  /** Default: `kafkaVersion`. */
  readonly version?: string | undefined
}

/**
 * Formats the storage of an Apache Kafka node and returns the node, not yet started. Its jars come
 * from Maven Central.
 */
export function kafkaProcess({
  properties,
  port,
  folder,
  clusterId,
  heap,
  moreJars,
  version,
}: KafkaProcessOptions): BrokerProcess {
  const configFile = join(folder, 'server.properties')
  writeFileSync(configFile, propertiesText(properties))
  const logging = join(folder, 'log4j2.properties')
  writeFileSync(
    logging,
    propertiesText({
      'rootLogger.level': 'WARN',
      'rootLogger.appenderRefs': 'console',
      'rootLogger.appenderRef.console.ref': 'console',
      'appender.console.type': 'Console',
      'appender.console.name': 'console',
      'appender.console.layout.type': 'PatternLayout',
      'appender.console.layout.pattern': '%d %p %m (%c)%n',
    }),
  )
  const classpath = [kafkaClasspath(version), moreJars ?? []].flat().join(':')
  const java = ['-cp', classpath, `-Dlog4j2.configurationFile=${logging}`]
  const format = ['kafka.tools.StorageTool', 'format', '-t', clusterId, '-c', configFile]
  execFileSync('java', [...SHORT_LIVED_JVM, ...java, ...format], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  return new BrokerProcess({
    kind: 'kafka',
    command: 'java',
    arguments: [`-Xms${heap}`, `-Xmx${heap}`, ...collector, ...java, 'kafka.Kafka', configFile],
    port,
    folder,
    dataDirectory: properties['log.dirs'],
  })
}

export function propertiesText(properties: Settings): string {
  return Object.entries(properties)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('')
}
