import { resolve } from 'node:path'
import { shellWord } from '../../../base/shell-word.ts'
import type { Clock } from '../../../env/env.ts'
import { copyFile } from '../../../env/node/disk/copy-file.ts'
import { NodeDisk } from '../../../env/node/disk/disk.ts'
import { quietLogger } from '../../../env/quiet-logger.ts'
import { explain } from '../../failure.ts'
import { type Imported, importCluster } from '../../import/import-cluster.ts'
import { ImportError } from '../../import/import-error.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { ClientCommand } from './command.ts'
import type { Output } from './output.ts'

const DEFAULT_DIRECTORY = './data'
/** The node.id of `ottla serve`, unless it is set. */
const SERVED_NODE_ID = 1
const SILENCE_MS = 10_000

export const command: ClientCommand = {
  examples: [
    ['ottla import /var/lib/kafka/data --data-dir /var/lib/ottla', ''],
    ['ottla import /mnt/broker-1 /mnt/broker-2 /mnt/broker-3', 'a whole cluster into one node'],
  ],
  commands: {
    '': {
      words: 'DIRECTORY…',
      wordCount: [1, Number.POSITIVE_INFINITY],
      summary: 'copy the log directories of a stopped Apache Kafka to a new data directory',
      options: {
        'data-dir': {
          argument: 'DIR',
          doc: `the new data directory (default: ${DEFAULT_DIRECTORY})`,
        },
        'node-id': {
          argument: 'ID',
          doc: 'node.id of the new node (default: that of DIRECTORY)',
        },
      },
      async runLocally(options, { terminal, world }) {
        const to = options.one('data-dir') ?? DEFAULT_DIRECTORY
        const nodeId = options.number('node-id')
        const { clock, random } = world
        try {
          const env = { disk: new NodeDisk(), clock, random, logger: quietLogger }
          const from = options.words.map((path) => resolve(path))
          const copy = copyAndTell(clock, (text) => terminal.complain(text))
          const importOptions = { env, from, to: resolve(to), nodeId, copyFile: copy }
          return report(await importCluster(importOptions), to)
        } catch (error) {
          const reason = error instanceof ImportError ? error.message : explain(error)
          throw reason === undefined ? error : new ToolFailure(reason)
        }
      },
    },
  },
}

/** Copies files, and tells the user from time to time how far it is. */
function copyAndTell(clock: Clock, tell: (text: string) => void) {
  let copiedFiles = 0
  let copiedBytes = 0
  let toldMs = clock.monotonicMs()
  return async (from: string, to: string): Promise<void> => {
    copiedBytes += await copyFile(from, to)
    copiedFiles++
    if (clock.monotonicMs() - toldMs < SILENCE_MS) return
    toldMs = clock.monotonicMs()
    tell(`${copiedFiles} files copied, ${(copiedBytes / 1e9).toFixed(1)} GB\n`)
  }
}

function report(imported: Imported, to: string): Output {
  const { clusterId, nodeId, topics, partitions, leftOut } = imported
  const settings = nodeId === SERVED_NODE_ID ? '' : ` --set node.id=${nodeId}`
  // The import does not know Kafka's server.properties, which may keep data longer than a week.
  const keeping = `--set log.retention.ms=-1 --set offsets.retention.minutes=${2 ** 31 - 1}`
  const lines = [
    `Cluster ${clusterId} is in ${to}: ${topics} topics, ${partitions} partitions.`,
    ...leftOut.map((what) => `Left out: ${what}`),
    `Start it with: ottla serve --data-dir ${shellWord(to)}${settings} ${keeping}`,
    "The last two options turn the default retention off. Put -c with your server.properties in their place, to get Kafka's listeners, retention and security.",
  ]
  return { json: imported, text: ({ shown }) => `${lines.map(shown).join('\n')}\n` }
}
