import { UsageError } from '../../usage-error.ts'
import { moveOptions, runMoves } from '../moves/run-moves.ts'
import type { ClientCommand } from './command.ts'
import { requireController } from './gaps.ts'

export const command: ClientCommand = {
  examples: [
    ['ottla cluster drain 3', 'show the plan, and ask'],
    ['ottla cluster drain 4 5 --yes --throttle 200MB', ''],
  ],
  commands: {
    '': {
      words: 'NODE…',
      wordCount: [1, Infinity],
      summary: 'move all replicas off nodes, so that they can be retired',
      options: moveOptions,
      async run(client, options, context) {
        const nodeIds = [...new Set(options.words.map(nodeIdOf))]
        if (options.has('dry-run')) await requireController(client)
        return runMoves(client, options, context, nodeIds)
      },
    },
  },
}

function nodeIdOf(word: string): number {
  if (/^\d{1,10}$/.test(word)) return Number(word)
  throw new UsageError(`NODE must be an id as ottla cluster info shows it, not "${word}"`)
}
