import type { Obstacle } from '../broker/quorum/start-watch.ts'
import type { WhyNotReady } from './probes.ts'

/** What the probes say of a node, from before it starts until it has stopped. */
export class Readiness {
  /** The controllers that the start waits for. */
  obstacles: readonly Obstacle[] = []
  whyNotReady: WhyNotReady = () => ['the node is starting: opening its ports']

  /** Sets the step, in words that complete "the node is starting: …". */
  starting(step: string): void {
    this.obstacles = []
    this.whyNotReady = () => [
      `the node is starting: ${step}`,
      ...this.obstacles.map(({ controller, reason }) => `controller ${controller}: ${reason}`),
    ]
  }
}
