import * as fc from 'fast-check'
import { ErrorCode, KafkaError, ZERO_UUID } from '#protocol'
import type { Controller } from '../../../../src/broker/controller/controller.ts'
import type { MetadataImage } from '../../../../src/broker/metadata/metadata-image.ts'
import { AlterOperation } from '../../../../src/config/alter.ts'
import { now, topic } from './fixtures.ts'

/** The expected state of the cluster, in the simplest form that can be compared. */
export interface Model {
  readonly cluster: ModelCluster
  /** Highest leader epochs of deleted topics that the controller remembers since its start. */
  readonly formerEpochs: Map<string, number>
}

export interface ModelCluster {
  readonly topics: Map<string, ModelTopic>
  readonly brokerConfigs: Map<string, string>
}

interface ModelTopic {
  partitionCount: number
  leaderEpochs: number[]
  configs: Map<string, string>
}

export const emptyModel = (): Model => ({
  cluster: { topics: new Map(), brokerConfigs: new Map() },
  formerEpochs: new Map(),
})

/** An administrative operation, for the controller and for the model. */
export type Operation =
  | { kind: 'create'; name: string; partitionCount: number; retentionMs: string | undefined }
  | { kind: 'delete'; name: string }
  | { kind: 'grow'; name: string; partitionCount: number }
  | { kind: 'alter'; name: string; key: string; value: string | null }
  | { kind: 'alterBroker'; value: string | null }
  | { kind: 'onDemand'; name: string }

const name = fc.constantFrom('a', 'b', 'c', 'x.y', 'x_y', 'not valid', '__consumer_offsets')

export const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc.record({
    kind: fc.constant('create' as const),
    name,
    partitionCount: fc.integer({ min: -2, max: 4 }),
    retentionMs: fc.constantFrom('5', '-1', 'soon', undefined),
  }),
  fc.record({ kind: fc.constant('delete' as const), name }),
  fc.record({ kind: fc.constant('grow' as const), name, partitionCount: fc.nat({ max: 6 }) }),
  fc.record({
    kind: fc.constant('alter' as const),
    name,
    key: fc.constantFrom('retention.ms', 'segment.ms', 'no.such.config'),
    value: fc.constantFrom('7', 'soon', null),
  }),
  fc.record({ kind: fc.constant('alterBroker' as const), value: fc.constantFrom('9', 'x', null) }),
  fc.record({ kind: fc.constant('onDemand' as const), name }),
)

/** Runs the operation. Returns its error code, or NONE. */
export async function run(controller: Controller, step: Operation): Promise<ErrorCode> {
  try {
    return (await perform(controller, step)) ?? ErrorCode.NONE
  } catch (error) {
    if (error instanceof KafkaError) return error.code
    throw error
  }
}

async function perform(controller: Controller, step: Operation): Promise<ErrorCode | undefined> {
  switch (step.kind) {
    case 'create': {
      const { partitionCount, retentionMs: value } = step
      const configs = value === undefined ? [] : [{ name: 'retention.ms', value }]
      const created = topic(step.name, { partitionCount, configs })
      return (await controller.topics.createTopics([created], now)).get(step.name)?.error?.code
    }
    case 'delete': {
      const [result] = await controller.topics.deleteTopics([
        { name: step.name, topicId: ZERO_UUID },
      ])
      return result?.error?.code
    }
    case 'grow': {
      const more = { ...step, assignments: null }
      return (await controller.topics.createPartitions([more], now)).get(step.name)?.error?.code
    }
    case 'alter':
      return alter(controller, { type: 2, name: step.name }, step.key, step.value)
    case 'alterBroker':
      return alter(controller, { type: 4, name: '' }, 'log.retention.ms', step.value)
    case 'onDemand':
      await controller.topics.createTopicsOnDemand([step.name])
      return undefined
  }
}

async function alter(
  controller: Controller,
  resource: { type: number; name: string },
  key: string,
  value: string | null,
): Promise<ErrorCode | undefined> {
  const operation = value === null ? AlterOperation.delete : AlterOperation.set
  const alterations = [{ name: key, operation, value }]
  const [outcome] = await controller.alterConfigs(
    [{ resource, alterations, replaceAll: false }],
    false,
  )
  return outcome?.error?.code
}

/**
 * Applies the operation to the model. Returns the expected error code, and whether records are
 * written.
 */
export function apply(model: Model, step: Operation): { code: ErrorCode; wrote: boolean } {
  const refused = (code: ErrorCode) => ({ code, wrote: false })
  const done = (wrote: boolean) => ({ code: ErrorCode.NONE, wrote })
  const { topics, brokerConfigs } = model.cluster
  const firstEpoch = (name: string) => (model.formerEpochs.get(name) ?? -1) + 1
  switch (step.kind) {
    case 'create': {
      const { partitionCount, retentionMs } = step
      if (step.name.startsWith('__')) return refused(ErrorCode.INVALID_TOPIC_EXCEPTION)
      if (step.name.includes(' ')) return refused(ErrorCode.INVALID_TOPIC_EXCEPTION)
      if (topics.has(step.name)) return refused(ErrorCode.TOPIC_ALREADY_EXISTS)
      if (collides(model, step.name)) return refused(ErrorCode.INVALID_TOPIC_EXCEPTION)
      if (retentionMs === 'soon') return refused(ErrorCode.INVALID_CONFIG)
      if (partitionCount < 1 && partitionCount !== -1) return refused(ErrorCode.INVALID_PARTITIONS)
      const configs = new Map(retentionMs === undefined ? [] : [['retention.ms', retentionMs]])
      topics.set(step.name, newTopic(Math.abs(partitionCount), configs, firstEpoch(step.name)))
      return done(true)
    }
    case 'onDemand': {
      const { name: wanted } = step
      if (wanted.includes(' ') || topics.has(wanted) || collides(model, wanted)) return done(false)
      const internal = wanted.startsWith('__')
      topics.set(
        wanted,
        internal ? newTopic(50, offsetsConfigs(), 0) : newTopic(1, new Map(), firstEpoch(wanted)),
      )
      return done(true)
    }
    case 'delete': {
      const deleted = topics.get(step.name)
      if (deleted === undefined) return refused(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      if (step.name.startsWith('__')) return refused(ErrorCode.INVALID_TOPIC_EXCEPTION)
      model.formerEpochs.set(step.name, Math.max(...deleted.leaderEpochs))
      topics.delete(step.name)
      return done(true)
    }
    case 'grow': {
      const grown = topics.get(step.name)
      if (grown === undefined) return refused(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      if (step.name.startsWith('__')) return refused(ErrorCode.INVALID_TOPIC_EXCEPTION)
      if (step.partitionCount <= grown.partitionCount) return refused(ErrorCode.INVALID_PARTITIONS)
      while (grown.partitionCount < step.partitionCount) {
        grown.partitionCount++
        grown.leaderEpochs.push(Math.min(...grown.leaderEpochs))
      }
      return done(true)
    }
    case 'alter': {
      const altered = topics.get(step.name)
      if (altered === undefined) return refused(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      if (step.key === 'no.such.config' && step.value !== null)
        return refused(ErrorCode.INVALID_CONFIG)
      return setConfig(altered.configs, step.key, step.value)
    }
    case 'alterBroker':
      if (step.value === 'x') return refused(ErrorCode.INVALID_REQUEST)
      return setConfig(brokerConfigs, 'log.retention.ms', step.value)
  }
}

function setConfig(
  configs: Map<string, string>,
  key: string,
  value: string | null,
): { code: ErrorCode; wrote: boolean } {
  if (value === 'soon') return { code: ErrorCode.INVALID_CONFIG, wrote: false }
  const before = configs.get(key)
  if (value === null) configs.delete(key)
  else configs.set(key, value)
  return { code: ErrorCode.NONE, wrote: before !== (value ?? undefined) }
}

function collides({ cluster: { topics } }: Model, wanted: string): boolean {
  const other = wanted === 'x.y' ? 'x_y' : wanted === 'x_y' ? 'x.y' : undefined
  return other !== undefined && topics.has(other)
}

function newTopic(
  partitionCount: number,
  configs: Map<string, string>,
  leaderEpoch: number,
): ModelTopic {
  const leaderEpochs = Array.from({ length: partitionCount }, () => leaderEpoch)
  return { partitionCount, leaderEpochs, configs }
}

function offsetsConfigs(): Map<string, string> {
  return new Map([
    ['cleanup.policy', 'compact'],
    ['compression.type', 'producer'],
    ['segment.bytes', String(100 * 1024 * 1024)],
  ])
}

/** Applies a restart to the model. */
export function startAgain({ cluster, formerEpochs }: Model, wasClean: boolean): void {
  formerEpochs.clear()
  if (wasClean) return
  for (const topic of cluster.topics.values()) {
    topic.leaderEpochs = topic.leaderEpochs.map((epoch) => epoch + 1)
  }
}

export function copyOf(model: Model): Model {
  return structuredClone(model)
}

/** Converts an image to the form of the model. */
export function clusterOf(image: MetadataImage): ModelCluster {
  const topics = new Map<string, ModelTopic>()
  for (const { name: topicName, partitions, configs } of image.topicsByName.values()) {
    topics.set(topicName, {
      partitionCount: partitions.length,
      leaderEpochs: partitions.map(({ leaderEpoch }) => leaderEpoch),
      configs: new Map(configs),
    })
  }
  return { topics, brokerConfigs: new Map(image.brokerConfigs.get('')) }
}
