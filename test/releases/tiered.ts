import { join } from 'node:path'
import type { EmbeddedBroker } from '../../src/embed/contract/contract.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

// What the recordings of tiered nodes and their test have in common.

export const TOPIC = 'events'
/** Each has a segment in the bucket only, and a page of the manifest lists most of those. */
export const VALUES = Array.from({ length: 66 }, (_, offset) => `value ${offset}`)
export const GROUP = {
  groupId: 'audit',
  offsets: [{ topic: TOPIC, partition: 0, offset: VALUES.length }],
}

/** `main` is the dist/main.js of a build. `folder` has the bucket, and `node` in it the data. */
export function startOn(
  main: string,
  folder: string,
  node: string,
  groups: (typeof GROUP)[] = [],
): Promise<EmbeddedBroker> {
  const configs = { 'remote.storage.enable': true, 'segment.ms': 1, 'local.retention.ms': 1 }
  return libraryOf(main).startBroker({
    storage: { dir: join(folder, node) },
    topics: [{ name: TOPIC, partitions: 1, configs }],
    groups,
    properties: {
      ...SETTINGS,
      'ottla.remote.storage.url': `file:${join(folder, 'bucket')}`,
      'remote.log.manager.task.interval.ms': 20,
      'log.segment.delete.delay.ms': 0,
    },
  })
}

/** Reports whether the names of a partition's files show no segment below `offset`. */
export function beginsAt(names: readonly string[], offset: number): boolean {
  const segments = names.filter((name) => name.includes('.log'))
  return segments.length > 0 && segments.every((name) => Number.parseInt(name, 10) >= offset)
}
