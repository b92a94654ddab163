/** The settings that `ottla restore` leaves in a data directory, and a start reads. */
import type { BrokerConfig } from './broker-config.ts'
import type { Setting } from './config-error.ts'
import { isBrokerKey } from './keys.ts'

export const RESTORED_SETTINGS = 'restored.properties'
const URL_KEY = 'ottla.remote.storage.url'

export function formatRestoredSettings(settings: Iterable<readonly [string, string]>): Buffer {
  const escaped = (text: string) =>
    text.replace(/[^ -~]|\\/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`)
  const lines = [
    '# Written by ottla restore. A start uses these for the keys that are not set otherwise.',
    ...[...settings].map(([key, value]) => `${key}=${escaped(value)}`),
  ]
  return Buffer.from(`${lines.join('\n')}\n`)
}

/** Returns the restored settings that the operator has not overridden, even with a synonym. */
export function applyingSettings(restored: readonly Setting[], given: BrokerConfig): Setting[] {
  const url = restored.findLast(({ key }) => key === URL_KEY)?.value
  const isOtherBucket = (given.get(URL_KEY) ?? url) !== url
  return restored.filter(({ key }) => {
    if (isOtherBucket && key.startsWith('ottla.remote.storage.')) return false
    return !isBrokerKey(key) || !given.isSet(key)
  })
}
