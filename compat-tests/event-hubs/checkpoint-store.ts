import { randomUUID } from 'node:crypto'
import type { Checkpoint, CheckpointStore, PartitionOwnership } from '@azure/event-hubs'

/** Takes the place of Azure's blob storage, for one consumer group of one hub. */
export class MemoryCheckpointStore implements CheckpointStore {
  readonly #owners = new Map<string, PartitionOwnership>()
  readonly #checkpoints = new Map<string, Checkpoint>()

  async listOwnership(): Promise<PartitionOwnership[]> {
    return structuredClone([...this.#owners.values()])
  }

  async claimOwnership(claims: PartitionOwnership[]): Promise<PartitionOwnership[]> {
    const granted = claims
      .filter(({ partitionId, etag }) => this.#owners.get(partitionId)?.etag === etag)
      .map((claim) => ({ ...claim, etag: randomUUID(), lastModifiedTimeInMs: Date.now() }))
    for (const claim of granted) this.#owners.set(claim.partitionId, claim)
    return granted
  }

  async listCheckpoints(): Promise<Checkpoint[]> {
    return [...this.#checkpoints.values()]
  }

  async updateCheckpoint(checkpoint: Checkpoint): Promise<void> {
    this.#checkpoints.set(checkpoint.partitionId, checkpoint)
  }
}
