import type { Caller, Needs } from './callers.ts'
import type { SecuredNode } from './node.ts'

/** What a request is about. The topic has a record, and the group `id` an offset in it. */
export interface Target {
  readonly topic: string
  readonly topicId: string
  /** The name of all else: the group, a subject, a subscription. */
  readonly id: string
  /** What `prepare` has learned. */
  readonly values: Record<string, string>
}

export interface Visit extends Target {
  readonly node: SecuredNode
  readonly caller: Caller
}

export interface Answer {
  /** `failed` says nothing of rights, and so is never expected. */
  readonly verdict: 'served' | 'refused' | 'not logged in' | 'failed'
  readonly text: string
}

export interface Row {
  /** As the product's table has it. A remark in parentheses may follow. */
  readonly operation: string
  readonly needs: Needs
  /** Users who are not tried, because each try starts a process. */
  readonly without?: readonly string[] | undefined
  send(visit: Visit): Promise<Answer>
}

/** One protocol on one port. */
export interface Door {
  /** Part of the names of its targets. */
  readonly name: string
  /** What the log calls its HTTP port, which web pages can reach. */
  readonly api?: string
  /** False if no request can name a topic that begins with `_ottla_`. */
  readonly namesAnyTopic: boolean
  /** Users who are not tried, since they would show nothing that others do not. */
  readonly without?: readonly string[]
  /** From the product's own table. */
  operations(node: SecuredNode): readonly string[]
  /** They are tried in this order. */
  readonly rows: readonly Row[]
  /** Makes what the rows need, as the super user. */
  prepare?(visit: Visit): Promise<void>
}

/** Replaces `$topic`, `$id`, `$user`, `$cluster` and the `values` of the target. */
export function filled(text: string, { topic, id, values, caller, node }: Visit): string {
  const all = { topic, id, user: caller.user ?? 'nobody', cluster: node.clusterId, ...values }
  const known = new Map(Object.entries(all))
  return text.replace(/\$([a-z]+)/g, (whole, name: string) => known.get(name) ?? whole)
}

/** Resolves to the JSON of an answer that only prepares others. */
export async function served(answer: Promise<Answer>) {
  const { verdict, text } = await answer
  if (verdict !== 'served') throw new Error(`a target cannot be prepared: ${text}`)
  return JSON.parse(text.slice(text.indexOf(' ') + 1) || '{}')
}
