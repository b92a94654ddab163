// The folder of `ottla cluster`: its file cluster.json, and a folder with the log of each node.
import { join } from 'node:path'
import { readMetaProperties } from '../../broker/log/directories/meta-properties.ts'
import { mayBeTorn } from '../../broker/log/directories/own-files.ts'
import type { Disk } from '../../env/env.ts'
import type { ClusterPlan } from '../../launch/plan-cluster.ts'
import { UsageError } from '../usage-error.ts'

export const CLUSTER_FILE = 'cluster.json'

export interface ClusterFile {
  readonly clusterId: string
  /** How to reach the supervisor. It is absent while the cluster is not running. */
  readonly control?: Control
}

export interface Control {
  readonly port: number
  /** A request with this token proves that its client can read the file. */
  readonly token: string
  /** The value of `CONTROL_VARIABLE` that the cluster was started with, if it had one. */
  readonly within?: string | undefined
}

/** The variable in which the program of `ottla run` gets the control of its nodes, as PORT:TOKEN. */
export const CONTROL_VARIABLE = 'OTTLA_CLUSTER_CONTROL'

/** Returns undefined if the file does not exist. Throws `UsageError` if it is invalid. */
export function readClusterFile(disk: Disk, directory: string): ClusterFile | undefined {
  const path = join(directory, CLUSTER_FILE)
  const content = disk.readWhole(path)
  if (content === undefined) return undefined
  try {
    const file: unknown = JSON.parse(content.toString('utf8'))
    if (isClusterFile(file)) return file
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
  }
  throw new UsageError(
    `${path} is damaged; expected {"clusterId": "…"}. If another program wrote it, choose another --data-dir`,
  )
}

function isClusterFile(value: unknown): value is ClusterFile {
  return (
    typeof value === 'object' &&
    value !== null &&
    typeof Reflect.get(value, 'clusterId') === 'string' &&
    Object.keys(value).every((key) => key === 'clusterId' || key === 'control')
  )
}

export function writeClusterFile(disk: Disk, directory: string, file: ClusterFile): Promise<void> {
  return disk.replaceWhole(join(directory, CLUSTER_FILE), Buffer.from(`${JSON.stringify(file)}\n`))
}

export function logFileOf(directory: string, nodeId: number): string {
  return join(directory, `node-${nodeId}`, 'ottla.log')
}

/** Throws `UsageError` if a new cluster would write to a file of the user's. */
export function requireUnused(disk: Disk, directory: string, { nodes }: ClusterPlan): void {
  const refuseUnless = (path: string, start: string) => {
    if (mayBeTorn(disk.readWhole(path), start)) return
    throw new UsageError(`${path} does not belong to a cluster; choose another --data-dir`)
  }
  refuseUnless(join(directory, `${CLUSTER_FILE}.tmp`), '{"clusterId":')
  for (const { id } of nodes) refuseUnless(logFileOf(directory, id), '{"level":')
}

/** Throws `UsageError` if the folder has data of other nodes than those of a Compose file. */
export function requireSameNodes(disk: Disk, directory: string, plan: ClusterPlan): void {
  const stored = disk.list(directory).flatMap(({ name, isDirectory }) => {
    if (!isDirectory || !/^node-\d+$/.test(name)) return []
    return readMetaProperties(disk, join(directory, name, 'data')) ?? []
  })
  const isPlanned = ({ clusterId, nodeId }: (typeof stored)[number]) =>
    clusterId === plan.whole?.clusterId && plan.nodes.some(({ id }) => id === nodeId)
  if (stored.length === 0 || (stored.length === plan.nodes.length && stored.every(isPlanned)))
    return
  throw new UsageError(
    `${directory} belongs to a cluster with other nodes or another id; choose another --data-dir`,
  )
}
