// What a test can do to a node: with `ottla cluster`, and through the admin port.
import { errorText } from '../base/error-text.ts'

export const NODE_ACTIONS = [
  'kill',
  'stop',
  'pause',
  'resume',
  'restart',
  'isolate',
  'heal',
] as const
export type NodeAction = (typeof NODE_ACTIONS)[number]

export type NodeState = 'starting' | 'running' | 'paused' | 'isolated' | 'stopped'

/** A node in this process, or in a process of its own. */
export interface ControlledNode {
  readonly id: number
  readonly status: NodeState
  /** Starts the node unless it runs. Resolves when it serves clients. */
  start(): Promise<void>
  stop(): Promise<void>
  kill(): Promise<void>
  /** Throws `ActionRefused` if this system cannot suspend the node. */
  pause(): void
  resume(): void
  isolate(): void
  heal(): void
}

/** An action is not possible in the node's current state. The message is meant for the user. */
export class ActionRefused extends Error {
  override readonly name = 'ActionRefused'
}

const NEEDED_STATES = {
  kill: ['starting', 'running', 'paused', 'isolated'],
  stop: ['starting', 'running', 'paused', 'isolated'],
  pause: ['running', 'isolated'],
  resume: ['paused'],
  isolate: ['running'],
  heal: ['isolated'],
}

/** Resolves when the action is complete. Rejects with `ActionRefused`. */
export async function actOn(
  nodes: readonly ControlledNode[],
  action: NodeAction,
  nodeId: number | string,
): Promise<void> {
  const node = nodes.find(({ id }) => String(id) === String(nodeId))
  if (node === undefined) {
    const ids = nodes.map(({ id }) => id).join(', ')
    throw new ActionRefused(`there is no node ${nodeId}; the nodes are ${ids}`)
  }
  if (action === 'restart') return restart(node, nodes)
  const { id, status } = node
  if (NEEDED_STATES[action].includes(status)) return node[action]()
  throw new ActionRefused(`node ${id} is ${status === 'stopped' ? 'not running' : status}`)
}

async function restart(node: ControlledNode, nodes: readonly ControlledNode[]): Promise<void> {
  await node.stop()
  const refusal = node.start().catch((error: unknown) => {
    return new ActionRefused(`node ${node.id} does not start: ${errorText(error)}`)
  })
  // The start is awaited only if all other nodes run, since this one may need them to get ready.
  if (nodes.some((other) => other !== node && other.status !== 'running')) return
  const failure = await refusal
  if (failure !== undefined) throw failure
}
