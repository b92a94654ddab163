/**
 * node bench/metadata-image.ts [PARTITIONS] Measures the metadata of a cluster without logs, in
 * processor time: loading a snapshot with this many partitions of three replicas, its memory, and
 * what the controller does when a broker leaves.
 */

import type { MetadataRecord } from '../protocol/index.ts'
import { brokerLeaves } from '../src/broker/controller/broker-changes.ts'
import { MetadataStore } from '../src/broker/metadata/metadata-store.ts'
import { BrokerConfig } from '../src/config/broker-config.ts'

const partitions = Number(process.argv[2] ?? 100_000)
const PER_TOPIC = 100
const BROKERS = 12

function* records(): Generator<MetadataRecord> {
  for (let brokerId = 0; brokerId < BROKERS; brokerId++) {
    const incarnationId = `${brokerId}`
    const state = { brokerEpoch: brokerId, fenced: false, rack: null }
    yield { type: 'RegisterBrokerRecord', brokerId, incarnationId, ...state }
  }
  for (let index = 0; index < partitions; index++) {
    const partitionIndex = index % PER_TOPIC
    const number = (index - partitionIndex) / PER_TOPIC
    const topicId = Buffer.alloc(16, String(number).padStart(16, '0')).toString('base64url')
    if (partitionIndex === 0) yield { type: 'TopicRecord', name: `topic-${number}`, topicId }
    const replicas = [0, 1, 2].map((step) => (index + step) % BROKERS)
    yield {
      type: 'PartitionRecord',
      topicId,
      partitionIndex,
      replicas,
      inSyncReplicas: replicas,
      leaderId: index % BROKERS,
      leaderEpoch: 0,
      partitionEpoch: 0,
    }
  }
}

function heapMegabytes(): number {
  globalThis.gc?.()
  return process.memoryUsage().heapUsed / 1024 / 1024
}

function timed<Value>(work: () => Value): [Value, number] {
  const before = process.cpuUsage()
  const value = work()
  const { user, system } = process.cpuUsage(before)
  return [value, Math.round((user + system) / 1_000)]
}

const emptyMB = heapMegabytes()
const store = new MetadataStore('bench')
const [, loadMs] = timed(() => store.load(records(), 1))
const imageMB = Math.round(heapMegabytes() - emptyMB)
const [, snapshotMs] = timed(() => [...store.snapshot().records].length)
const config = new BrokerConfig()
const [changes, leaveMs] = timed(() => brokerLeaves(store.current, config, 0, 'nothing'))
const [, applyMs] = timed(() => store.committed(changes, 1))
const facts = { partitions, loadMs, imageMB, snapshotMs, leaveMs, applyMs, changes: changes.length }
console.log(JSON.stringify(facts))
