import { batchesOf } from '../../src/broker/log/wal/format.ts'
import { baseOffsetOf } from '../../src/records/batch.ts'
import type { SimBroker } from './broker.ts'
import type { Partition } from './client.ts'

const VALUE = /<<(\w+)>>/g

export function valuesIn(bytes: Buffer): string[] {
  return [...bytes.toString('latin1').matchAll(VALUE)].map(([, value]) => value!)
}

/** Returns the contents of a node's segments whose paths match. */
export function segmentsOn({ disk }: SimBroker, path: RegExp): Buffer[] {
  const files = disk.files().filter((file) => file.endsWith('.log') && path.test(file))
  return files.map((file) => disk.readWhole(file)!)
}

/** Returns the committed values that a running replica has on its disk, by offset. */
export function committedOn(node: SimBroker, partition: Partition): Map<number, string> {
  const { highWatermark, log } = node.replicaOf(partition)!
  const folder = new RegExp(`/${partition.topic}-${partition.index}/`)
  const batches = segmentsOn(node, folder).flatMap((bytes) => [...batchesOf(bytes)])
  const entries = batches.map((batch) => [baseOffsetOf(batch, 0), valuesIn(batch).join()] as const)
  // A segment may still have records that are deleted.
  const isServed = (offset: number) => log.logStartOffset <= offset && offset < highWatermark
  return new Map(entries.filter(([offset, value]) => isServed(offset) && value !== ''))
}

/** Throws if a leader and a follower both count it as in sync, and their committed records differ. */
export function requireAgreement(nodes: readonly SimBroker[], partition: Partition): void {
  for (const [leaderId, leader] of nodes.entries()) {
    const led = leader.replicaOf(partition)
    if (!led?.isLeader) continue
    const ours = committedOn(leader, partition)
    for (const follower of led.inSyncReplicas.map((id) => nodes[id]!)) {
      const replica = follower.replicaOf(partition)
      const follows = replica?.leaderId === leaderId && replica.leaderEpoch === led.leaderEpoch
      if (follower === leader || !follows) continue
      for (const [offset, value] of committedOn(follower, partition)) {
        if ((ours.get(offset) ?? value) === value) continue
        const both = `${ours.get(offset)} on ${leader.name} and ${value} on ${follower.name}`
        throw new Error(`in-sync-replicas-agree: ${partition.topic} has ${both} at ${offset}`)
      }
    }
  }
}
