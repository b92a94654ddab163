import { OWN_TOPICS } from '../../../config/own-topics.ts'

/** Has the sessions, wills, shared subscriptions and retained messages. */
export const STATE_TOPIC = OWN_TOPICS.mqtt.name

/** The first letter of a key, before `/`. */
export const Kind = {
  session: 's',
  part: 'e',
  retained: 'r',
  copied: 'c',
  group: 'g',
  node: 'n',
  progress: 'p',
  handover: 'h',
} as const
export type Kind = (typeof Kind)[keyof typeof Kind]

const VERSION = 1

export function encode(value: object, version = VERSION): string {
  // A value that was decoded has a version, which may be another.
  return JSON.stringify(Object.assign({ version }, value, { version }))
}

/** Undefined for a tombstone, and for what no node of this version has written. */
export function decode<Value extends object>(
  text: string | undefined,
  version = VERSION,
): Value | undefined {
  if (!text?.startsWith(`{"version":${version},`)) return undefined
  try {
    // Only nodes may write to the topic.
    return JSON.parse(text) as Value
  } catch {
    return undefined
  }
}
