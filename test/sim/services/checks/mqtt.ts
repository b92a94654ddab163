import type { Check } from '../../checks/check.ts'
import {
  type Arrival,
  type Messages,
  missing,
  onlyWhatWasSent,
  overtaking,
  repeated,
  type Sent,
  somethingAchieved,
} from './messages.ts'

/** The key of a message is its topic name. A receiver is a session that has subscribed once. */
export interface MqttHistory extends Messages {
  /** Without the repetitions of QoS 2 that a client recognizes by their packet id. */
  readonly arrivals: (Arrival & { readonly qos: number })[]
  /** Each CONNACK for a session that an earlier one has acknowledged. */
  readonly resumptions: {
    readonly client: string
    readonly atMs: number
    readonly isPresent: boolean
  }[]
  /** What was published with RETAIN. */
  readonly retained: Sent[]
  /** The retained messages that a new subscriber gets on each node, at the end. */
  readonly listings: { readonly node: number; readonly ids: readonly string[] }[]
  /** The messages in the log, at the end, and whether a request with one was held up for seconds. */
  readonly records: { readonly id: string; readonly wasHeldUp: boolean }[]
}

/**
 * Here the promises end (docs/reference/mqtt.md): a produce request that is held up for seconds may
 * store a message again, after its client has repeated it on another node.
 */
function isDoubledLate({ records }: MqttHistory, id: string): boolean {
  return records.filter((each) => each.id === id && each.wasHeldUp).length > 1
}

export const mqttChecks: readonly Check<MqttHistory>[] = [
  somethingAchieved,
  onlyWhatWasSent,
  {
    name: 'sessions-get-all',
    promise: 'each acknowledged message reaches each persistent session that had subscribed',
    find: (history) => missing(history, history.arrivals),
  },
  {
    name: 'qos-2-once',
    promise: 'no message of QoS 2 arrives twice',
    find: (history) =>
      repeated(history.arrivals.filter(({ id, qos }) => qos === 2 && !isDoubledLate(history, id))),
  },
  {
    name: 'mqtt-topic-order',
    promise: 'the messages of a client with one topic name first arrive in their order',
    find: (history) => overtaking(history, history.arrivals),
  },
  {
    name: 'sessions-stay',
    promise: 'a client finds its persistent session on every node',
    find: ({ resumptions }) =>
      resumptions
        .filter(({ isPresent }) => !isPresent)
        .map(({ client, atMs }) => `${client} has none at ${atMs} ms`),
  },
  {
    name: 'retained-stay',
    promise: 'a topic retains its last acknowledged message, or a later one',
    find: (history) => {
      const { retained, listings } = history
      const acked = retained.filter(({ ackedMs }) => ackedMs !== undefined)
      const last = [...new Map(acked.map((each) => [each.key, each])).values()]
      return listings.flatMap(({ node, ids }) =>
        last
          .filter((each) =>
            retained
              .filter(
                ({ id }, index) => index >= retained.indexOf(each) || isDoubledLate(history, id),
              )
              .every(({ key, id }) => key !== each.key || !ids.includes(id)),
          )
          .map(({ id }) => `node ${node} lacks ${id}, and has ${ids.join(' ')}`),
      )
    },
  },
]
