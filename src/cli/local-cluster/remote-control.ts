import type { Variables } from '../../config/environment.ts'
import type { Disk } from '../../env/env.ts'
import type { NodeAction } from '../../launch/node-actions.ts'
import { CLUSTER_DIRECTORY } from '../parse-serve.ts'
import { UsageError } from '../usage-error.ts'
import { CONTROL_VARIABLE, type Control, readClusterFile } from './cluster-file.ts'
import type { ClusterStatus } from './cluster-status.ts'

/** Sends commands to the process that runs a cluster. */
export class RemoteControl {
  readonly #control: Control

  /**
   * Finds the cluster in `directory`. Without one, it is that of the `ottla run` around this
   * process, unless the program has started its own in the usual folder. Throws `UsageError`.
   */
  constructor(disk: Disk, directory: string | undefined, variables: Variables = {}) {
    const ofRun = directory === undefined ? variables[CONTROL_VARIABLE] : undefined
    const folder = directory ?? CLUSTER_DIRECTORY
    const { control } = readClusterFile(disk, folder) ?? {}
    const [, port, token] = /^(\d+):([\w-]+)$/.exec(ofRun ?? '') ?? []
    if (token !== undefined && control?.within !== ofRun)
      this.#control = { port: Number(port), token }
    else if (control !== undefined) this.#control = control
    else {
      throw new UsageError(
        `no cluster is running in ${folder}; pass its --data-dir, or start one with ottla cluster`,
      )
    }
  }

  async act(action: NodeAction, nodeId: number): Promise<void> {
    await sendTo(this.#control, 'POST', `/nodes/${nodeId}/${action}`)
  }

  async status(): Promise<ClusterStatus> {
    // The cast is safe, since the response comes from the same program.
    return (await sendTo(this.#control, 'GET', '/status')) as ClusterStatus
  }
}

/** Resolves to the answer of a control port. Rejects with `UsageError`. */
export async function sendTo(
  { port, token }: Control,
  method: string,
  path: string,
  signal: AbortSignal | null = null,
): Promise<unknown> {
  let response: Response
  let body: unknown
  try {
    const url = `http://127.0.0.1:${Number(port)}${path}?token=${token}`
    response = await fetch(url, { method, signal, redirect: 'error' })
    body = await response.json()
  } catch (error) {
    throw new UsageError('the cluster does not answer; was it killed?', { cause: error })
  }
  if (response.ok) return body
  throw new UsageError(String(body))
}
