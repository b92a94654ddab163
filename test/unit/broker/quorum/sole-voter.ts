import { Peers } from '../../../../src/broker/peer/peers.ts'
import { RaftJournal, type RaftJournalOptions } from '../../../../src/broker/quorum/raft-driver.ts'
import { VoterSet } from '../../../../src/broker/quorum/voter-set.ts'

type Given = Omit<RaftJournalOptions, 'place' | 'peers'>

/** Returns a journal that is a quorum of its own. */
export function soleVoter(options: Given): RaftJournal {
  const { env, config, clusterId, nodeId, directoryId } = options
  const endpoint = { name: 'CONTROLLER', host: 'localhost', port: 9093 }
  const { clock, network, logger } = env
  return new RaftJournal({
    ...options,
    place: () => ({
      endpoint,
      voters: new VoterSet([{ id: nodeId, directoryId, endpoint }]),
      bootstrap: [],
    }),
    peers: new Peers({ clock, network, logger, config, clusterId, nodeId }),
  })
}
