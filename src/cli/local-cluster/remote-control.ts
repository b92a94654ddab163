import type { Disk } from '../../env/env.ts'
import type { ClusterAction } from '../cluster-options.ts'
import { UsageError } from '../usage-error.ts'
import { readClusterFile } from './run-cluster.ts'
import type { ClusterStatus } from './supervisor.ts'

/** Sends commands to the supervisor of a running cluster. */
export class RemoteControl {
  readonly #url: string
  readonly #token: string

  /** Throws `UsageError` if no cluster is running in this directory. */
  constructor(disk: Disk, directory: string) {
    const control = readClusterFile(disk, directory)?.control
    if (control === undefined) throw noCluster(directory)
    this.#url = `http://127.0.0.1:${control.port}`
    this.#token = control.token
  }

  async act(action: ClusterAction, nodeId: number): Promise<void> {
    await this.#send('POST', `/nodes/${nodeId}/${action}`)
  }

  async status(): Promise<ClusterStatus> {
    // The cast is safe, since the response comes from the same program.
    return (await this.#send('GET', '/status')) as ClusterStatus
  }

  async #send(method: string, path: string): Promise<unknown> {
    let response: Response
    try {
      response = await fetch(`${this.#url}${path}?token=${this.#token}`, { method })
    } catch (error) {
      throw new UsageError('the cluster does not answer; was it killed?', { cause: error })
    }
    const body: unknown = await response.json()
    if (response.ok) return body
    throw new UsageError(String(body))
  }
}

function noCluster(directory: string): UsageError {
  return new UsageError(
    `no cluster is running in ${directory}; pass its --data-dir, or start one with ottla cluster`,
  )
}
