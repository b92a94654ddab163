import type { Noun } from './command.ts'

/**
 * The nouns of `ottla NOUN …`, imported on demand. scripts/bundle.js directs the same names to this
 * program.
 */
export const nouns: ReadonlyMap<string, () => Promise<Noun>> = new Map([
  ['acl', async () => (await import('./acl.ts')).acl],
  ['cluster', async () => (await import('./cluster.ts')).cluster],
  ['config', async () => (await import('./config.ts')).config],
  ['console', async () => (await import('./console.ts')).webConsole],
  ['consume', async () => (await import('./consume.ts')).consume],
  ['group', async () => (await import('./group.ts')).group],
  ['import', async () => (await import('./import.ts')).importData],
  ['produce', async () => (await import('./produce.ts')).produce],
  ['quota', async () => (await import('./quota.ts')).quota],
  ['replay', async () => (await import('./replay.ts')).replay],
  ['topic', async () => (await import('./topic.ts')).topic],
  ['user', async () => (await import('./user.ts')).user],
])
