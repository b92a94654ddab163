import { Peers } from '../../../../src/broker/peer/peers.ts'
import { RaftDriver, type RaftDriverOptions } from '../../../../src/broker/quorum/raft-driver.ts'
import { VoterSet } from '../../../../src/broker/quorum/voter-set.ts'

type ParsedOptions = Omit<RaftDriverOptions, 'place' | 'peers'>

/** Returns a metadata log that is a quorum of its own. */
export function soleVoter(options: ParsedOptions): RaftDriver {
  const { env, config, clusterId, nodeId, directoryId } = options
  const endpoint = { name: 'CONTROLLER', host: 'localhost', port: 9093 }
  const { clock, network, logger } = env
  return new RaftDriver({
    ...options,
    place: () => ({
      endpoint,
      voters: new VoterSet([{ id: nodeId, directoryId, endpoint }]),
      bootstrap: [],
    }),
    peers: new Peers({ clock, network, logger, config, clusterId, nodeId }),
  })
}
