import { OWN_TOPICS } from '../../../config/own-topics.ts'

/** The topic that stores the sessions, wills, shared subscriptions and retained messages. */
export const STATE_TOPIC = OWN_TOPICS.mqtt.name

/** The kinds of keys in the state topic. A key begins with the letter of its kind and `/`. */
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
  // The version comes first in the text, and replaces the one that a decoded value may have.
  return JSON.stringify(Object.assign({ version }, value, { version }))
}

/** Parses a stored value. Returns undefined for a tombstone, and for another version. */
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
