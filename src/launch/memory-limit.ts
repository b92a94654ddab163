import { BrokerConfig } from '../config/broker-config.ts'
import type { Setting } from '../config/config-error.ts'
import { MEMORY_KEY } from '../config/memory-budgets.ts'
import { isAlone } from '../config/node-roles.ts'
import type { Disk } from '../env/env.ts'
import { MemoryDisk } from '../env/memory/memory-disk.ts'
import { oldSpaceLimit } from '../env/node/heap-use.ts'
import { machineMemory, usableMemoryBytes } from '../env/node/usable-memory.ts'
import { hostedServices } from './services.ts'

/** Returns the configuration of a node that shares this machine with `nodeCount` - 1 others. */
export function configOnMachine(settings: readonly Setting[], nodeCount = 1): BrokerConfig {
  const config = new BrokerConfig(settings)
  const duties = { hasServices: hostedServices(config).length > 0, isInCluster: !isAlone(config) }
  return config.fitTo({ nodeCount, ...duties, ...machineMemory() }, oldSpaceLimit)
}

/**
 * Gives a disk in memory the configured capacity. At that limit the logs do what they do on a full
 * disk.
 */
export function limitMemory(disk: Disk, config: BrokerConfig): void {
  if (!(disk instanceof MemoryDisk)) return
  const { memory } = config
  const percentKey = 'ottla.storage.memory.max.percent'
  const nodeCount = config.isSet(percentKey) ? 1 : (memory.machine?.nodeCount ?? 1)
  const boundBytes = config.isSet(MEMORY_KEY) ? config.get(MEMORY_KEY)! : Infinity
  const usableBytes = Math.min(usableMemoryBytes() / nodeCount, boundBytes)
  disk.capacityBytes =
    config.get('ottla.storage.memory.max.bytes') ??
    Math.floor((usableBytes * config.get(percentKey)) / 100)
  disk.roomBytes = () => memory.sharedRoomBytes
  memory.meter('ottla.storage.memory.max.bytes', () => disk.usedBytes)
}
