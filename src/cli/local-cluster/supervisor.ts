import { hostPort } from '../../base/host-port.ts'
import type { Obstacle } from '../../broker/quorum/start-watch.ts'
import type { ClusterPlan } from '../../config/cluster-nodes.ts'
import type { Clock } from '../../env/env.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import type { ClusterAction } from '../cluster-options.ts'
import type { FromNode, NodeProcess, NodeView, StartNode } from './node-process.ts'

export type NodeState = 'starting' | 'running' | 'paused' | 'isolated' | 'stopped'

export interface NodeStatus {
  readonly id: number
  readonly address: string
  readonly rack: string | undefined
  readonly state: NodeState
  /** Undefined if the node is not running. */
  readonly pid: number | undefined
  /** The controllers that the node's start waits for, as text for the user, or an empty text. */
  readonly waitsFor: string
  /** Why a node that runs is not in service, in its own words. */
  readonly whyNotReady: readonly string[]
  /** Whether the node runs but has stopped reporting, because it hangs or is suspended. */
  readonly isSilent: boolean
  readonly serviceUrls?: ServiceUrls | undefined
  /** False for a node that is only a controller. */
  readonly isBroker?: boolean | undefined
}

export interface ClusterStatus {
  readonly nodes: readonly NodeStatus[]
  /** The latest view of all running nodes. Undefined before the first. */
  readonly view: NodeView | undefined
}

/** An action is not possible in the node's current state. The message is meant for the user. */
export class ActionRefused extends Error {
  override readonly name = 'ActionRefused'
}

interface Node {
  readonly id: number
  readonly address: string
  readonly controller: string
  readonly isBroker: boolean | undefined
  readonly rack: string | undefined
  state: NodeState
  /** Whether the node is isolated. Unlike `state`, this is kept while the node is paused. */
  isCutOff: boolean
  child: NodeProcess | undefined
  view: NodeView | undefined
  heardAtMs: number
  /** The controllers that the starting node last reported waiting for. */
  waitsFor: string
  /** Resolves when the latest process serves clients, or has exited. */
  started: Promise<void>
  isStarted: () => void
}

export interface SupervisorOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly plan: ClusterPlan
  readonly start: StartNode
  /** Called when a node changes. The text is meant for the user. */
  readonly changed: (nodeId: number, what: string) => void
}

/** A node is silent after this time, when the controller would fence it. Nodes report at 2 Hz. */
const SILENT_MS = 3_000

/** Starts the nodes of a cluster, executes actions on them, and stops all of them. */
export class ClusterSupervisor {
  readonly #nodes: readonly Node[]
  readonly #clock: SupervisorOptions['clock']
  readonly #start: StartNode
  readonly #changed: (nodeId: number, what: string) => void
  #stopping = false
  /** Resolves when all nodes serve clients, or with a message if one of them exits before that. */
  readonly ready: Promise<string | undefined>
  #isReady: (failure?: string) => void = () => {}

  constructor({ clock, plan, start, changed }: SupervisorOptions) {
    this.#clock = clock
    this.#start = start
    this.#changed = changed
    this.#nodes = plan.nodes.map(({ id, host, port, controllerPort, rack, isBroker }) => ({
      id,
      isBroker,
      address: hostPort(host, port),
      controller: hostPort(host, controllerPort),
      rack,
      state: 'stopped',
      isCutOff: false,
      child: undefined,
      view: undefined,
      heardAtMs: 0,
      waitsFor: '',
      started: Promise.resolve(),
      isStarted: () => {},
    }))
    this.ready = new Promise((resolve) => {
      this.#isReady = resolve
    })
    for (const node of this.#nodes) this.#run(node)
  }

  get status(): ClusterStatus {
    const heardSinceMs = this.#clock.monotonicMs() - SILENT_MS
    let newest: NodeView | undefined
    for (const { state, view, heardAtMs } of this.#nodes) {
      if (state !== 'running' || view === undefined || heardAtMs < heardSinceMs) continue
      if (newest === undefined || isBetter(view, newest)) newest = view
    }
    return {
      nodes: this.#nodes.map(({ id, address, rack, state, child, view, heardAtMs, ...node }) => ({
        id,
        isBroker: node.isBroker,
        address,
        rack,
        state,
        pid: child?.pid,
        waitsFor: state === 'starting' ? node.waitsFor : '',
        whyNotReady: view?.whyNotReady ?? [],
        isSilent: state === 'running' && heardAtMs < heardSinceMs,
        serviceUrls: state === 'stopped' ? undefined : view?.serviceUrls,
      })),
      view: newest,
    }
  }

  /** Throws `ActionRefused`. Resolves when the action is complete. */
  async act(action: ClusterAction, nodeId: number): Promise<void> {
    const node = this.#nodes.find(({ id }) => id === nodeId)
    if (node === undefined) {
      const ids = this.#nodes.map(({ id }) => id).join(', ')
      throw new ActionRefused(`there is no node ${nodeId}; the nodes are ${ids}`)
    }
    if (action === 'restart') return this.#restart(node)
    const { child } = node
    if (child === undefined) throw new ActionRefused(`node ${nodeId} is not running`)
    switch (action) {
      case 'kill':
        child.signal('SIGKILL')
        await child.exited
        break
      case 'pause':
        requireState(node, ['running', 'isolated'])
        if (!child.signal('SIGSTOP')) {
          throw new ActionRefused(`node ${nodeId} cannot be paused; use isolate instead`)
        }
        this.#becomes(node, 'paused', 'paused')
        break
      case 'resume':
        requireState(node, ['paused'])
        child.signal('SIGCONT')
        this.#becomes(node, node.isCutOff ? 'isolated' : 'running', 'resumed')
        break
      case 'isolate':
        requireState(node, ['running'])
        child.tell({ type: 'isolate' })
        node.isCutOff = true
        this.#becomes(node, 'isolated', 'isolated')
        break
      case 'heal':
        requireState(node, ['isolated'])
        child.tell({ type: 'heal' })
        node.isCutOff = false
        this.#becomes(node, 'running', 'reconnected')
        break
    }
  }

  /** Stops all nodes, and resolves when they have exited. A second call kills them. */
  async stop(): Promise<void> {
    const signal = this.#stopping ? 'SIGKILL' : 'SIGTERM'
    this.#stopping = true
    await Promise.all(
      this.#nodes.map(async ({ child, state }) => {
        if (child === undefined) return
        child.signal(signal)
        if (state === 'paused') child.signal('SIGCONT')
        await child.exited
      }),
    )
  }

  async #restart(node: Node): Promise<void> {
    const { child } = node
    if (child !== undefined) {
      child.signal('SIGTERM')
      if (node.state === 'paused') child.signal('SIGCONT')
      await child.exited
    }
    // Another command may have restarted the node in the meantime.
    if (!this.#stopping && node.child === undefined) this.#run(node)
    // Wait for the start only if all other nodes run, since this one may need them to get ready.
    const others = this.#nodes.filter((one) => one !== node)
    if (others.every(({ state }) => state === 'running')) await node.started
  }

  #run(node: Node): void {
    const child = this.#start(node.id, (message) => this.#heard(node, message))
    node.child = child
    node.view = undefined
    node.waitsFor = ''
    node.isCutOff = false
    node.started = new Promise((resolve) => {
      node.isStarted = resolve
    })
    this.#becomes(node, 'starting', 'starting')
    child.exited.then(({ code, signal }) => {
      node.isStarted()
      node.child = undefined
      node.view = undefined
      const how = signal === null ? `ended with exit code ${code}` : `ended by ${signal}`
      this.#becomes(node, 'stopped', how)
      this.#isReady(`node ${node.id} ${how} before it was ready`)
    })
  }

  #heard(node: Node, message: FromNode): void {
    node.heardAtMs = this.#clock.monotonicMs()
    if (message.type === 'view') node.view = message.view
    else if (message.type === 'waiting') this.#waits(node, message.obstacles)
    else if (message.type === 'notice') this.#changed(node.id, `says: ${message.text}`)
    else if (node.state === 'starting') {
      const what = message.isRehearsal ? 'ready for a rehearsal: it only reads the bucket' : 'ready'
      this.#becomes(node, 'running', what)
      node.isStarted()
      if (this.#nodes.every(({ state }) => state === 'running')) this.#isReady()
    }
  }

  #waits(node: Node, obstacles: readonly Obstacle[]): void {
    const others = obstacles.map(({ controller, hasAnswered, reason }) => {
      const other = this.#nodes.find((one) => one.controller === controller)
      const name = other === undefined ? controller : `node ${other.id}`
      return `${name} (${hasAnswered || other === undefined ? reason : other.state})`
    })
    const waitsFor = others.join(', ')
    if (waitsFor === node.waitsFor) return
    node.waitsFor = waitsFor
    if (waitsFor !== '') this.#changed(node.id, `waits for ${waitsFor}`)
  }

  #becomes(node: Node, state: NodeState, what: string): void {
    node.state = state
    this.#changed(node.id, what)
  }
}

/** Prefers the view with newer metadata. If both are equal, it prefers one with a controller. */
function isBetter(view: NodeView, other: NodeView): boolean {
  return view.offset === other.offset ? other.controllerId === -1 : view.offset > other.offset
}

function requireState({ id, state }: Node, states: readonly NodeState[]): void {
  if (!states.includes(state)) throw new ActionRefused(`node ${id} is ${state}`)
}
