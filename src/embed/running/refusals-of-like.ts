import { LikeRefusals } from '../../broker/api/like-refusals.ts'
import type { RunningNode } from './running-node.ts'

/** Returns a function that tells what `--like` has refused on the nodes, also before a restart. */
export function watchRefusals(nodes: readonly Pick<RunningNode, 'onBroker'>[]): () => string {
  const all: LikeRefusals[] = []
  for (const node of nodes) {
    node.onBroker(({ context }) => context.likeRefusals && all.push(context.likeRefusals))
  }
  return () => LikeRefusals.report(all)
}
