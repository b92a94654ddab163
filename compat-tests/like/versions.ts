import type { Release } from '../../src/config/like/releases.ts'

/** The broker that stands for each release. */
export const VERSIONS: Readonly<Record<Release, string>> = {
  'kafka-4.4': '4.4.0',
  'kafka-4.0': '4.0.2',
  'kafka-3.9': '3.9.2',
  'kafka-3.6': '3.6.2',
}
