// A node works only with nodes of the previous release or a later one.
import {
  CONTROL_VERSION,
  type ControlPeer,
  type ControlResponse,
  type RequestDrafts,
  type Responses,
  SHARED_CONTROL_VERSION,
} from '#protocol'
import { version } from '../../base/version.ts'
import { NetworkError } from '../../env/env.ts'

/** The minor number of the previous release. */
const PREVIOUS = CONTROL_VERSION - 1
export const BROKER_RESOURCE = 4

/** The release of another node, compared with this one's. A later one counts as current. */
export type Release = 'older' | 'previous' | 'current'

interface AskedPeer extends ControlPeer {
  request(
    name: 'DescribeConfigs',
    apiVersion: number,
    request: RequestDrafts['DescribeConfigs'],
    timeoutMs: number,
  ): Promise<Responses['DescribeConfigs']>
}

/** Thrown in place of talking to a node whose release is older than the previous one. */
export class OlderNode extends NetworkError {
  /** `node` names it, as in "node 2". */
  constructor(node: string) {
    super(
      'EOLDNODE',
      `${node} has a release before 0.${PREVIOUS}.0, which cannot be in a cluster with ${version}. Stop all nodes of such a release, and only then start them with ${version}. See docs/operating/upgrading.md`,
    )
  }
}

/** Reports whether a release with this minor number is too old. 0 stands for the sources. */
export function isTooOld(minor: number): boolean {
  return minor > 0 && minor < PREVIOUS
}

/** Resolves to the minor number of the release that has sent `response`, or to 7 for any before 0.8. */
export async function releaseOf(
  response: ControlResponse,
  peer: AskedPeer,
  timeoutMs: number,
): Promise<number> {
  if (response.version !== SHARED_CONTROL_VERSION) return response.version ?? 0
  const state =
    response.quorumState ?? (await peer.control({ quorumState: {} }, timeoutMs)).quorumState
  // No answer of these releases names them. 0.8.0 is the first in which this key takes effect.
  const resource = {
    resourceType: BROKER_RESOURCE,
    resourceName: String(state?.replica?.nodeId ?? 0),
    configurationKeys: ['socket.send.buffer.bytes'],
  }
  const request = { resources: [resource], includeDocumentation: true }
  const { results } = await peer.request('DescribeConfigs', 4, request, timeoutMs)
  return results[0]?.configs[0]?.documentation?.includes('the operating system chooses it') ? 7 : 8
}
