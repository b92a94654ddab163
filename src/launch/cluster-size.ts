import { readMetaProperties } from '../broker/log/directories/meta-properties.ts'
import type { Disk } from '../env/env.ts'

export interface OtherSize {
  /** Number of nodes of the cluster that has used the folder. */
  readonly nodeCount: number
  readonly text: string
  /** True if the nodes that would start are no majority of that cluster, and would wait forever. */
  readonly lacksQuorum: boolean
}

/**
 * Compares the size of a cluster that is about to start with that of the cluster in its folder.
 * Returns undefined if they are the same, or no node has data there.
 */
export function otherSizeIn(
  disk: Disk,
  folder: string,
  dataDirOf: (nodeId: number) => string,
  wanted: number,
): OtherSize | undefined {
  const ids = disk.list(folder).flatMap(({ name, isDirectory }) => {
    if (!isDirectory || !/^node-\d+$/.test(name)) return []
    const id = Number(name.slice('node-'.length))
    return readMetaProperties(disk, dataDirOf(id)) === undefined ? [] : [id]
  })
  const nodeCount = Math.max(-1, ...ids) + 1
  if (nodeCount === 0 || nodeCount === wanted) return undefined
  const text = `${folder} has the data of a cluster of ${nodeCount} ${nodeCount === 1 ? 'node' : 'nodes'}, not of ${wanted}`
  return { nodeCount, text, lacksQuorum: wanted * 2 <= nodeCount }
}
