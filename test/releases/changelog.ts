import { readFileSync } from 'node:fs'
import { LAST_RELEASE } from './archives.ts'

const page = readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8')

/** What the changelog says above the last release. */
export const NEWS = page.slice(0, Math.max(0, page.indexOf(`Its commit is ${LAST_RELEASE}.`)))

/**
 * Reports whether the part "Removed" of `news` has this name in backticks, such as `get --at`. A
 * name elsewhere does not count, since most lines are about things that stay.
 */
export function isRemoved(name: string, news = NEWS): boolean {
  const part = news.split(/^#{2,3} /m).find((each) => each.startsWith('Removed\n'))
  return part?.includes(`\`${name}\``) ?? false
}
