import type { BrokerContext } from '../api/request-context.ts'
import { counter, type Family, gauge } from './exposition.ts'

/** Metrics of the metadata log, as this node sees it. */
export function quorumFamilies({ quorum }: BrokerContext): readonly Family[] {
  const { state, leaderId, votedId, epoch, highWatermark, logEndOffset } = quorum.progress
  const { appended, fetched, commitMs, traffic } = quorum.activity
  const ofRaft = (name: string, help: string, value: number) =>
    gauge(`kafka_server_raftmetrics_${name}`, help, [{ value }])
  const ofChannel = (name: string, help: string, value: number) =>
    counter(`kafka_server_raftchannelmetrics_${name}_total`, help, [{ value }])
  return [
    gauge('kafka_server_raftmetrics_current_state', 'Role of this node in the quorum.', [
      { value: 1, labels: { current_state: state } },
    ]),
    ofRaft('current_leader', 'Id of the active controller; -1 if unknown.', leaderId),
    ofRaft('current_vote', 'Whom this node has voted for in this epoch; -1 for nobody.', votedId),
    ofRaft('current_epoch', 'Epoch of the quorum.', epoch),
    ofRaft('high_watermark', 'End of the committed metadata.', highWatermark),
    ofRaft('log_end_offset', 'End of the metadata log of this node.', logEndOffset),
    ofRaft('append_records_rate', 'Records appended as leader, per second.', appended.perSecond),
    ofRaft('fetch_records_rate', 'Records fetched from the leader, per second.', fetched.perSecond),
    ofRaft('commit_latency_avg', 'Milliseconds from an append to its commit.', commitMs.mean),
    ofChannel('request', 'Requests to other nodes of the quorum.', traffic.requests),
    ofChannel('response', 'Responses to them.', traffic.responses),
    ofChannel('outgoing_byte', 'Bytes of those requests.', traffic.sentBytes),
    ofChannel('incoming_byte', 'Bytes of those responses.', traffic.receivedBytes),
  ]
}
