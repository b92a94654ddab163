import { OWN_TOPICS } from '../../../config/own-topics.ts'

/** Has the sessions, wills, shared subscriptions and retained messages. */
export const STATE_TOPIC = OWN_TOPICS.mqtt.name

/** The first letter of a key, before `/`. */
export const Kind = {
  session: 's',
  retained: 'r',
  group: 'g',
  node: 'n',
  progress: 'p',
  handover: 'h',
} as const
export type Kind = (typeof Kind)[keyof typeof Kind]

const VERSION = 1

export function encode(value: object): string {
  return JSON.stringify({ version: VERSION, ...value })
}

/** Undefined for a tombstone, and for what no node of this version has written. */
export function decode<Value extends object>(text: string | undefined): Value | undefined {
  if (!text?.startsWith(`{"version":${VERSION},`)) return undefined
  try {
    // Only nodes may write to the topic.
    return JSON.parse(text) as Value
  } catch {
    return undefined
  }
}
