import { hostPort } from '../../base/host-port.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { votersOf } from './control-records.ts'
import { type MetadataRecoveryOptions, recoverMetadata } from './metadata-recovery.ts'
import type { StoredMetadata } from './metadata-storage.ts'
import { requireVotersToFit } from './quorum-config.ts'
import { type NodeEndpoint, type ReplicaKey, VoterHistory, VoterSet } from './voter-set.ts'

interface QuorumStartOptions extends MetadataRecoveryOptions {
  readonly config: BrokerConfig
}

export interface QuorumStart extends StoredMetadata {
  readonly self: ReplicaKey
  readonly voters: VoterHistory
  readonly bootstrap: readonly NodeEndpoint[]
  /** True if the node would have begun a cluster, and has found its former one instead. */
  readonly isRejoining: boolean
}

/** Reads the metadata, and finds this node's place in the quorum. Rejects with `MetadataLogError`. */
export async function startInQuorum(options: QuorumStartOptions): Promise<QuorumStart> {
  const { env, place, guard } = options
  guard?.begin()
  const stored = await recoverMetadata(options)
  const { durable, shape } = stored
  const voters = votersIn(stored, place.voters)
  requireVotersToFit(options, place, voters.latest)
  const own = { ...options.self, directoryId: stored.ownDirectoryId ?? options.self.directoryId }
  // The only voter keeps the directory id that its log names, even if meta.properties has another:
  // nobody could make it a voter again.
  const isAlone = place.voters.isOnly(options.self) && voters.latest.size === 1
  const { directoryId } = (isAlone && voters.latest.byId(own.id)) || own
  const self = { ...own, directoryId }
  const start = { ...stored, self, voters, bootstrap: place.bootstrap, isRejoining: false }
  if (guard === undefined || place.endpoint === undefined || !voters.latest.isOnly(self)) {
    guard?.end()
    return start
  }
  // A node that was stopped while it copied the log may have only its first voters.
  const hasFollowed = durable !== undefined && ![-1, own.id].includes(durable.leaderId)
  const isNew = shape.endOffset === 0 || (hasFollowed && directoryId !== own.directoryId)
  const wasMember = hasFollowed || stored.ownDirectoryId !== undefined
  const leader =
    isNew && place.endpoint.port !== 0
      ? await guard.findLeader(place.endpoint, wasMember)
      : undefined
  if (leader === undefined) {
    const epoch = Math.max(durable?.epoch ?? 0, shape.lastEpoch)
    guard.goOnAlone({ self, epoch, leaderId: durable?.leaderId, log: shape, voters })
    return start
  }
  guard.end()
  const controller = hostPort(leader.host, leader.port)
  env.logger.warn({ controller }, 'this node has lost its metadata, and rejoins its cluster')
  const none = new VoterSet([])
  return {
    ...stored,
    self: own,
    voters: shape.endOffset === 0 ? new VoterHistory(none) : votersIn(stored, none),
    bootstrap: [leader, ...place.bootstrap],
    isRejoining: true,
  }
}

function votersIn({ snapshot, batches }: StoredMetadata, configured: VoterSet): VoterHistory {
  const voters = new VoterHistory(configured)
  if (snapshot?.voters !== undefined) voters.add(snapshot.id.endOffset - 1, snapshot.voters)
  for (const { control } of batches) {
    for (const record of control) {
      const set = votersOf(record)
      if (set !== undefined) voters.add(record.offset, set)
    }
  }
  return voters
}
