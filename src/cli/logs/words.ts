import { countWithNoun } from '../../base/plural.ts'

export function sizeText(bytes: number): string {
  if (bytes < 1024) return countWithNoun(bytes, 'byte')
  return bytes < 1024 * 1024
    ? `${(bytes / 1024).toFixed(1)} KiB`
    : `${(bytes / 1024 / 1024).toFixed(1)} MiB`
}
