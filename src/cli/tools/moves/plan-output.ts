import { countWithNoun } from '../../../base/plural.ts'
import { sizeText } from '../../../base/size-text.ts'
import { bytesOf } from '../../../client/balance/mover.ts'
import { addedBy } from '../../../client/balance/planner.ts'
import { inOrder } from '../../../client/topic-partition.ts'
import { paragraph } from '../../columns.ts'
import { type Output, table } from '../ottla/output.ts'
import { secondsText } from './amounts.ts'
import type { MovePlan } from './move-plan.ts'

const MAX_LISTED = 20

export function planJson({ nodes, moves, elections, toCordon }: MovePlan) {
  const both = ([before, after]: readonly number[]) => ({ before, after })
  return {
    nodes: nodes.map(({ id, rack, replicas, leaders, bytes }) => {
      return { id, rack, replicas: both(replicas), leaders: both(leaders), bytes: both(bytes) }
    }),
    moves: inOrder(moves).map(({ topic, partition, replicas, target, sizeBytes }) => {
      return { topic, partition, from: replicas, to: target, bytes: sizeBytes }
    }),
    elections: inOrder(elections),
    cordons: toCordon,
    bytes: bytesOf(moves),
  }
}

/** Formats a plan as a table of nodes, a list of moves and a summary, followed by `notes`. */
export function planOutput(
  plan: MovePlan,
  bytesPerSecond: number,
  notes: readonly string[],
): Output {
  return {
    json: planJson(plan),
    text: (style) => {
      const sentences = [...summaryOf(plan, bytesPerSecond), ...notes]
      const parts = [
        nodeTable(plan).text(style),
        ...moveList(plan, style),
        ...(sentences.length === 0 ? [] : [`${paragraph(style, sentences.join(' '))}\n`]),
      ]
      return parts.join('\n')
    },
  }
}

function changed(before: string | number, after: string | number): string {
  return before === after ? String(before) : `${before} → ${after}`
}

function nodeTable({ nodes }: MovePlan): Output {
  return table(
    ['node', 'rack', 'replicas', 'leaders', 'size'],
    nodes.map(({ id, rack, replicas, leaders, bytes: [before, after] }) => [
      ...[id, rack, changed(...replicas), changed(...leaders)],
      changed(sizeText(before), sizeText(after)),
    ]),
    'no nodes',
  )
}

function moveList({ moves }: MovePlan, style: Parameters<Output['text']>[0]): string[] {
  if (moves.length === 0) return []
  const copied = (move: (typeof moves)[number]) => (move.sizeBytes + 1) * addedBy(move).length
  const largest = inOrder(moves).sort((left, right) => copied(right) - copied(left))
  const rows = inOrder(largest.slice(0, MAX_LISTED)).map((move) => [
    ...[move.topic, move.partition, changed(move.replicas.join(), move.target.join())],
    addedBy(move).length === 0 ? null : sizeText(bytesOf([move])),
  ])
  const list = table(['topic', 'partition', 'replicas', 'to copy'], rows, '').text(style)
  const more = `and ${moves.length - MAX_LISTED} more, none of them larger; -o json lists all`
  return [moves.length > MAX_LISTED ? `${list}${style.dim(more)}\n` : list]
}

function summaryOf({ nodes, moves, elections, toCordon }: MovePlan, rate: number): string[] {
  const count = moves.reduce((sum, move) => sum + addedBy(move).length, 0)
  const most = Math.max(0, ...nodes.flatMap((node) => [node.sentBytes, node.fetchedBytes]))
  const time = `about ${secondsText(Math.max(1, most / rate))} at ${sizeText(rate)}/s per node`
  const copies = `${countWithNoun(count, 'replica')} to move, with ${sizeText(bytesOf(moves))}: ${time}.`
  return [
    ...(count === 0 ? [] : [copies]),
    ...(elections.length === 0 ? [] : [`${countWithNoun(elections.length, 'leader')} to change.`]),
    ...toCordon.map((id) => `Node ${id} will be cordoned, so that it gets no new partitions.`),
  ]
}
