import { randomUuid } from '#protocol'
import { shellWord } from '../../base/shell-word.ts'
import type { Env } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { notController } from './metadata-log.ts'
import { DamagedMetadataLog } from './metadata-log-error.ts'
import type { MetadataStorage, StoredMetadata } from './metadata-storage.ts'
import type { QuorumPlace } from './quorum-config.ts'
import type { QuorumDiscovery } from './quorum-discovery.ts'
import type { SoleVoterGuard } from './sole-voter-guard.ts'
import type { ReplicaKey } from './voter-set.ts'

export interface MetadataRecoveryOptions {
  readonly env: Env
  /** The log directory with the metadata log. */
  readonly directory: string
  readonly storage: MetadataStorage
  readonly discovery: QuorumDiscovery
  readonly place: QuorumPlace
  readonly self: ReplicaKey
  readonly guard: SoleVoterGuard | undefined
  readonly isStopped: () => boolean
}

/** How long a node with a damaged log looks for a leader. The others may be starting too. */
const LEADER_WAIT_MS = 30_000
const ASK_AGAIN_MS = 250

/**
 * Reads the metadata on disk. If it is damaged while the other controllers have a leader, it is set
 * aside, and this node begins empty, as with a new disk. Otherwise rejects with `MetadataLogError`.
 */
export async function recoverMetadata(options: MetadataRecoveryOptions): Promise<StoredMetadata> {
  const { env, storage, place, self } = options
  const isAlone = place.voters.isOnly(self)
  try {
    return await storage.read(self.id, isAlone)
  } catch (error) {
    if (!(error instanceof DamagedMetadataLog)) throw error
    const reason = error.message
    const refusal = new DamagedMetadataLog(
      `${reason}. See docs/operating/recovery.md. To repair what can be repaired without a loss: ottla logs repair ${shellWord(options.directory)}`,
    )
    if (isAlone && !(options.guard && place.endpoint?.port)) throw refusal
    env.logger.error({ reason }, 'the metadata log is damaged: looking for a leader that has it')
    if (!(await hasOtherLeader(options))) throw refusal
    // The node takes a new directory id: its votes and acknowledgements were for the lost log.
    const folder = await storage.setAside(randomUuid(env.random))
    env.logger.warn({ folder }, 'the damaged metadata log is set aside, and copied from the leader')
    return storage.read(self.id, isAlone)
  }
}

async function hasOtherLeader(options: MetadataRecoveryOptions): Promise<boolean> {
  const { env, discovery, place, self, guard, isStopped } = options
  const others = place.voters.others(self).map(({ endpoint }) => endpoint)
  const endpoints = [...others, ...place.bootstrap]
  for (const endMs = env.clock.monotonicMs() + LEADER_WAIT_MS; env.clock.monotonicMs() < endMs;) {
    const leads = await Promise.all(endpoints.map((endpoint) => discovery.leadsAt(endpoint)))
    if (isStopped()) throw notController()
    if (leads.includes(true) || guard?.leader !== undefined) return true
    // The first node of a cluster knows the others only from their calls.
    if (place.voters.isOnly(self) && !guard?.mayHearLeader) return false
    await pause(env.clock, ASK_AGAIN_MS)
    if (isStopped()) throw notController()
  }
  return false
}
