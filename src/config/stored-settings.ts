/** The settings that `ottla restore` and `--join` leave in a data directory for later starts. */
import { type BrokerConfig, keyOfListenerKey } from './broker-config.ts'
import type { Setting } from './config-error.ts'
import { isBrokerKey } from './keys.ts'

export const RESTORED_SETTINGS = 'restored.properties'
export const JOINED_SETTINGS = 'joined.properties'
export const MEMBERSHIP = 'membership.properties'
const URL_KEY = 'ottla.remote.storage.url'

export function formatStoredSettings(
  command: string,
  settings: Iterable<readonly [string, string]>,
): Buffer {
  const escaped = (text: string) =>
    text.replace(/[^ -~]|\\/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`)
  const lines = [
    `# Written by ottla ${command}. A start uses these for the keys that are not set otherwise.`,
    ...[...settings].map(([key, value]) => `${key}=${escaped(value)}`),
  ]
  return Buffer.from(`${lines.join('\n')}\n`)
}

/** Returns the stored settings that the operator has not overridden, even with a synonym. */
export function applyingSettings(stored: readonly Setting[], given: BrokerConfig): Setting[] {
  const url = stored.findLast(({ key }) => key === URL_KEY)?.value
  const isOtherBucket = (given.get(URL_KEY) ?? url) !== url
  return stored.filter(({ key }) => {
    if (isOtherBucket && key.startsWith('ottla.remote.storage.')) return false
    if (isBrokerKey(key)) return !given.isSet(key)
    const ofListener = keyOfListenerKey(key)
    return ofListener === undefined || !(given.isSet(ofListener) || given.listenerValues.has(key))
  })
}
