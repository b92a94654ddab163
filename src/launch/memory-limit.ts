import type { BrokerConfig } from '../config/broker-config.ts'
import type { Disk } from '../env/env.ts'
import { MemoryDisk } from '../env/memory/memory-disk.ts'
import { usableMemoryBytes } from '../env/node/usable-memory.ts'

/**
 * Gives a disk in memory the configured capacity. At that limit the logs do what they do on a full
 * disk.
 */
export function limitMemory(disk: Disk, config: BrokerConfig): void {
  if (!(disk instanceof MemoryDisk)) return
  const share = config.get('ottla.storage.memory.max.percent') / 100
  disk.capacityBytes =
    config.get('ottla.storage.memory.max.bytes') ?? Math.floor(usableMemoryBytes() * share)
}
