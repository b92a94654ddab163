import { rebalanceOptions, runMoves } from '../moves/run-moves.ts'
import type { ClientCommand } from './command.ts'
import { requireController } from './gaps.ts'

export const command: ClientCommand = {
  examples: [
    ['ottla cluster rebalance', 'show the plan, and ask'],
    ['ottla cluster rebalance --replicas 3', 'after one node has grown to three'],
    ['ottla cluster rebalance --dry-run -o json', 'all moves of the plan'],
    ['ottla cluster rebalance --yes --throttle 200MB', ''],
  ],
  commands: {
    '': {
      words: '',
      wordCount: [0, 0],
      summary: 'spread replicas, data and leaders evenly over nodes and racks',
      options: rebalanceOptions,
      async run(client, options, context) {
        if (options.has('dry-run')) await requireController(client)
        return runMoves(client, options, context, [])
      },
    },
  },
}
