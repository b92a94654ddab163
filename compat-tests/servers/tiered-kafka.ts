import { join } from 'node:path'
import { download } from '../runner/download.ts'
import { installOnce, kafkaVersion, requireProgram } from '../runner/toolchains.ts'
import type { BrokerProcess } from './broker-process.ts'
import { startRealKafka } from './real-kafka.ts'
import type { Settings } from './server.ts'

/** Returns the folder of the jar with Kafka's store for tests, which keeps segments in files. */
export function kafkaStoreJars(): string {
  return installOnce(`kafka-store-${kafkaVersion}`, (target) => {
    const artifact = `-Dartifact=org.apache.kafka:kafka-storage:${kafkaVersion}:jar:test-fixtures`
    const copy = ['-q', '-B', 'dependency:copy', artifact, `-DoutputDirectory=${target}`]
    download(requireProgram('mvn'), copy, target)
  })
}

/** Returns Kafka's settings for tiered storage in `folder`. It needs `kafkaStoreJars`. */
export function tieringIn(folder: string): Settings {
  return {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.manager.class.name':
      'org.apache.kafka.server.log.remote.storage.LocalTieredStorage',
    'rsm.config.dir': folder,
    'remote.log.metadata.manager.listener.name': 'PLAINTEXT',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
    'rlmm.config.remote.log.metadata.topic.min.isr': '1',
  }
}

/** Starts Apache Kafka with tiered storage in `folder`. */
export function startTieredKafka(folder: string, settings: Settings = {}): Promise<BrokerProcess> {
  return startRealKafka({ ...tieringIn(folder), ...settings }, join(kafkaStoreJars(), '*'))
}
