import { execFileSync, spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { compatFolder, kafkaVersion, toolsFolder } from '../runner/toolchains.ts'
import { type ClusterNode, startCluster } from '../servers/cluster.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { failOver, type Trouble } from './failover.ts'

// Tests a cluster of three nodes, each on its own volume, while the volumes fill up or fail one
// after the other. Needs root.

const VOLUME = 'size=256m'

/** Another file takes up all free space on the volume. */
function runsFull({ id, process: { dataDirectory } }: ClusterNode): Trouble {
  const stranger = join(dataDirectory, 'stranger')
  return {
    what: `the volume of node ${id} is full`,
    begin: async () => void spawnSync('cp', ['/dev/zero', stranger], { stdio: 'ignore' }),
    end: async () => rmSync(stranger),
  }
}

/** All writes and syncs of the node fail; afterwards the node is restarted. */
function fails(node: ClusterNode): Trouble {
  const sign = join(node.process.dataDirectory, '../disk-fails')
  return {
    what: `the disk of node ${node.id} fails`,
    begin: async () => writeFileSync(sign, ''),
    end: async () => {
      await node.process.ended()
      rmSync(sign)
      await node.process.start()
    },
  }
}

const library = join(toolsFolder, 'failing-disk.so')
const source = join(compatFolder, 'cluster/failing-disk.c')
execFileSync('cc', [
  '-std=gnu23',
  '-shared',
  '-fPIC',
  '-Wall',
  '-Werror',
  '-o',
  library,
  source,
  '-ldl',
])
process.env['LD_PRELOAD'] = library

print({ client: 'disks that fail: kafkajs, Java client', version: kafkaVersion })
const volumes: string[] = []
const mount = (folder: string) => {
  execFileSync('mount', ['-t', 'tmpfs', '-o', VOLUME, 'tmpfs', folder])
  volumes.push(folder)
}
const cluster = await startCluster({}, { kind: 'ottla', prepare: mount })
try {
  const topics = ['of-kafkajs', 'of-java'] as const
  const create = [ottlaMain, 'topic', 'create', ...topics, '-p', '3', '-b', cluster.address]
  execFileSync(process.execPath, create, { stdio: 'pipe' })
  await check('network', 'no record is lost or duplicated on full or failed volumes', async () => {
    const troubles = cluster.nodes.flatMap((node) => [runsFull(node), fails(node)])
    await failOver(cluster.address, topics, troubles)
  })
} finally {
  for (const { process: broker } of cluster.nodes) process.stderr.write(`${broker.log()}\n`)
  await Promise.all(cluster.nodes.map(({ process }) => process.kill()))
  for (const folder of volumes) execFileSync('umount', ['-l', folder])
  await cluster.dispose()
}
process.exit()
