import { invalid } from './status.ts'

export interface Paging {
  readonly pageSize: number
  readonly pageToken: string
}

/** The maximum is also the default, since some clients never ask for a second page. */
export const MAX_PAGE_SIZE = 1_000
const TOKEN_PREFIX = 'after:'

/**
 * Returns the page that a request asks for, in the order of `keyOf`. A token has the last key, so
 * that changes between two pages neither repeat nor hide what stays.
 */
export function pageOf<Item>(
  items: readonly Item[],
  { pageSize, pageToken }: Paging,
  keyOf: (item: Item) => string,
  maxSize = MAX_PAGE_SIZE,
): { readonly items: Item[]; readonly nextPageToken: string } {
  if (pageSize < 0) throw invalid(`The value for page_size is too small. You passed ${pageSize}.`)
  const after = pageToken === '' ? '' : keyIn(pageToken)
  const rest = items
    .map((item) => ({ item, key: keyOf(item) }))
    .filter(({ key }) => key > after)
    .sort((left, right) => (left.key < right.key ? -1 : 1))
  const page = rest.slice(0, Math.min(pageSize || maxSize, maxSize))
  const last = page.length < rest.length ? page.at(-1) : undefined
  return {
    items: page.map(({ item }) => item),
    nextPageToken: last ? tokenOf(last.key) : '',
  }
}

export function tokenOf(key: string): string {
  return Buffer.from(TOKEN_PREFIX + key).toString('base64url')
}

export function keyIn(token: string): string {
  const text = Buffer.from(token, 'base64url').toString()
  if (!text.startsWith(TOKEN_PREFIX)) throw invalid('The page_token is not one of this service.')
  return text.slice(TOKEN_PREFIX.length)
}
