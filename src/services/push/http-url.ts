import { parseHttpUrl } from '../../base/http-url.ts'

export const MAX_URL_CHARACTERS = 4_096

/** Returns what is wrong with a receiver's URL, as the rest of a sentence, or undefined. */
export function refuseHttpUrl(text: string): string | undefined {
  const url = parseHttpUrl(text)
  if (url === undefined) {
    return 'must be a URL that begins with http:// or https://'
  }
  if (url.username !== '' || url.password !== '') return 'must not have a user or a password'
  if (url.port === '0') return 'must not have the port 0'
  if (url.href.length <= MAX_URL_CHARACTERS) return undefined
  return `has at most ${MAX_URL_CHARACTERS} characters`
}
