// Tells a visitor that a list lacks rows for want of a right, so that it does not pass for empty.
import { ErrorCode } from '#protocol'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { Operation } from '../../security/acls/acl.ts'
import { ifKnown } from './outages.ts'
import type { View } from './request.ts'

interface Hiding {
  /** The operation without which the view leaves a row out. */
  readonly needs: Operation
  /** It names no row, and does not say how many there are. */
  readonly sentence: string
  /** Asks a cluster that filters the list itself whether it may do so for this client. */
  readonly isFiltered?: (client: KafkaClient) => Promise<boolean>
}

/** The name of a topic and of a group that only a right on all of them covers. */
const PROBE = 'ottla-console-probe'
/** A probe is repeated only this often, since a cluster logs each refusal. */
const PROBE_MS = 60_000

const TOPICS: Hiding = {
  needs: Operation.DESCRIBE,
  sentence: 'Topics on which you lack DESCRIBE are hidden.',
  isFiltered: remembered(async (client) => {
    const { topics } = await client.metadata([PROBE])
    return topics[0]?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED
  }),
}

const GROUPS: Hiding = {
  needs: Operation.DESCRIBE,
  sentence: 'Groups and topics on which you lack DESCRIBE are hidden.',
  isFiltered: remembered(async (client) => {
    const { groups } = await client.send('DescribeGroups', { groups: [PROBE] })
    return groups[0]?.errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED
  }),
}

const ofOthers = (noun: string): Hiding => ({
  needs: Operation.DESCRIBE_CONFIGS,
  sentence: `The ${noun} of others are hidden, since you lack DESCRIBE_CONFIGS on the cluster.`,
})

const lacking = (rows: string, operation: 'DESCRIBE' | 'READ'): Hiding => ({
  needs: Operation[operation],
  sentence: `${rows} on which you lack ${operation} are hidden.`,
})

/** The views that leave rows out, by their path. The other lists refuse such a visitor. */
const HIDINGS: ReadonlyMap<string, Hiding> = new Map([
  ['overview', TOPICS],
  ['topics', TOPICS],
  ['cluster', TOPICS],
  ['groups', GROUPS],
  ['topics/:name/groups', GROUPS],
  ['connectors', ofOthers('connectors')],
  ['queries', ofOthers('queries')],
  ['schemas', lacking('Subjects', 'READ')],
  ['kinesis', lacking('Streams', 'DESCRIBE')],
  ['pubsub', lacking('Subscriptions with a group or a topic', 'DESCRIBE')],
])

/** Returns the view, which now notes in `hidden` if it has left rows out for want of a right. */
export function tellingHidden(path: string, show: View[1]): View[1] {
  const hiding = HIDINGS.get(path)
  if (hiding === undefined) return show
  return async (request) => {
    const { client, user, offers, hidden } = request
    let wasRefused = false
    const may: EndUser['may'] = (operation, ...resource) => {
      const isAllowed = user.may(operation, ...resource)
      wasRefused ||= !isAllowed && operation === hiding.needs
      return isAllowed
    }
    // Without a node, it is the cluster that applies the ACLs.
    const probe = offers === undefined ? hiding.isFiltered?.(client) : undefined
    const [data, isFiltered] = await Promise.all([
      show({ ...request, user: { ...user, may } }),
      probe && ifKnown(client, probe),
    ])
    if (wasRefused || isFiltered) hidden.push(hiding.sentence)
    return data
  }
}

function remembered(ask: (client: KafkaClient) => Promise<boolean>): typeof ask {
  const answers = new WeakMap<KafkaClient, { readonly value: boolean; readonly atMs: number }>()
  return async (client) => {
    const atMs = client.world.clock.monotonicMs()
    const known = answers.get(client)
    if (known !== undefined && atMs - known.atMs < PROBE_MS) return known.value
    const value = await ask(client)
    answers.set(client, { value, atMs })
    return value
  }
}
