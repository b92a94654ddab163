import { hostPort } from '../../base/host-port.ts'
import type { Obstacle } from '../../broker/quorum/start-watch.ts'
import type { ClusterNode } from '../../config/cluster-nodes.ts'
import type { Clock } from '../../env/env.ts'
import { ActionRefused, type ControlledNode, type NodeState } from '../../launch/node-actions.ts'
import { type ClusterStatus, type NodeFacts, statusOf, waitsFor } from './cluster-status.ts'
import type { FromNode, NodeProcess, NodeView, StartNode } from './node-process.ts'

export interface SupervisorOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly places: readonly ClusterNode[]
  readonly start: StartNode
  /** Called when a node changes. The text is meant for the user. */
  readonly changed: (nodeId: number, what: string) => void
  /** Called when a node ends badly, unless `kill` has ended it. */
  readonly failed?: (nodeId: number) => void
  /** Called with the progress and the warnings of a node's start. */
  readonly told: (text: string) => void
}

/** A node is silent after this time, when the controller would fence it. Nodes report at 2 Hz. */
const SILENT_MS = 3_000

/** Runs each node of a cluster in a process of its own. */
export class ClusterSupervisor {
  readonly nodes: readonly ChildNode[]
  #isStopping = false

  constructor(options: SupervisorOptions) {
    const cluster = { nodes: () => this.nodes, isStopping: () => this.#isStopping }
    this.nodes = options.places.map((place) => new ChildNode(place, options, cluster))
  }

  get status(): ClusterStatus {
    return statusOf(this.nodes)
  }

  /** Resolves when all nodes serve clients. Rejects if one of them exits before that. */
  async start(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()))
  }

  /** Stops all nodes, and resolves when they have exited. A second call kills them. */
  async stop(): Promise<void> {
    const isRepeated = this.#isStopping
    this.#isStopping = true
    await Promise.all(this.nodes.map((node) => (isRepeated ? node.kill() : node.stop())))
  }
}

interface Cluster {
  nodes(): readonly NodeFacts[]
  isStopping(): boolean
}

class ChildNode implements ControlledNode, NodeFacts {
  readonly id: number
  readonly address: string
  readonly place: ClusterNode
  status: NodeState = 'stopped'
  view: NodeView | undefined
  obstacles: readonly Obstacle[] = []
  readonly #options: SupervisorOptions
  readonly #cluster: Cluster
  /** Whether the node is isolated. Unlike `status`, this is kept while the node is paused. */
  #isCutOff = false
  #child: NodeProcess | undefined
  #killed: NodeProcess | undefined
  #heardAtMs = 0
  /** Settles when the latest process serves clients, or has exited. */
  #started = Promise.resolve()

  constructor(place: ClusterNode, options: SupervisorOptions, cluster: Cluster) {
    this.id = place.id
    this.address = hostPort(place.host, place.port)
    this.place = place
    this.#options = options
    this.#cluster = cluster
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  get isSilent(): boolean {
    const sinceMs = this.#options.clock.monotonicMs() - SILENT_MS
    return this.status === 'running' && this.#heardAtMs < sinceMs
  }

  start(): Promise<void> {
    // Another command may have restarted the node in the meantime.
    if (this.#child !== undefined || this.#cluster.isStopping()) return this.#started
    this.#isCutOff = false
    this.obstacles = []
    this.#started = new Promise((resolve, reject) => {
      let cause = ''
      const child = this.#options.start(this.id, (message) => {
        if (message.type === 'failed') cause = `: ${message.text}`
        this.#heard(message)
        if (message.type === 'ready') resolve()
      })
      this.#child = child
      this.#becomes('starting', 'starting')
      child.exited.then(({ code, signal }) => {
        this.#child = undefined
        this.view = undefined
        const how = signal === null ? `ended with exit code ${code}` : `ended by ${signal}`
        this.#becomes('stopped', how)
        const isMeant = signal === 'SIGTERM' || child === this.#killed
        if (code !== 0 && !isMeant) this.#options.failed?.(this.id)
        reject(new ActionRefused(`node ${this.id} ${how} before it was ready${cause}`))
      })
    })
    return this.#started
  }

  async stop(): Promise<void> {
    this.#child?.signal('SIGTERM')
    if (this.status === 'paused') this.#child?.signal('SIGCONT')
    await this.#child?.exited
  }

  async kill(): Promise<void> {
    this.#killed = this.#child
    this.#child?.signal('SIGKILL')
    await this.#child?.exited
  }

  pause(): void {
    if (!this.#child?.signal('SIGSTOP')) {
      throw new ActionRefused(`node ${this.id} cannot be paused; use isolate instead`)
    }
    this.#becomes('paused', 'paused')
  }

  resume(): void {
    this.#child?.signal('SIGCONT')
    this.#becomes(this.#isCutOff ? 'isolated' : 'running', 'resumed')
  }

  isolate(): void {
    this.#child?.tell({ type: 'isolate' })
    this.#isCutOff = true
    this.#becomes('isolated', 'isolated')
  }

  heal(): void {
    this.#child?.tell({ type: 'heal' })
    this.#isCutOff = false
    this.#becomes('running', 'reconnected')
  }

  #heard(message: FromNode): void {
    const { clock, changed, told } = this.#options
    this.#heardAtMs = clock.monotonicMs()
    if (message.type === 'view') this.view = message.view
    if (message.type === 'notice') told(message.text)
    if (message.type === 'waiting') {
      const [before, now] = [this.obstacles, message.obstacles].map((obstacles) =>
        waitsFor(obstacles, this.#cluster.nodes()),
      )
      this.obstacles = message.obstacles
      if (now !== before && now !== '') changed(this.id, `waits for ${now}`)
    }
    if (message.type === 'ready' && this.status === 'starting') {
      const what = message.isRehearsal ? 'ready for a rehearsal: it only reads the bucket' : 'ready'
      this.#becomes('running', what)
    }
  }

  #becomes(status: NodeState, what: string): void {
    this.status = status
    this.#options.changed(this.id, what)
  }
}
