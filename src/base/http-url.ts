/** Hosts are limited, since converting an international name is quadratic. DNS allows only 253. */
const MAX_HOST_LENGTH = 1_000

/** Parses an HTTP or HTTPS URL in linear time. Returns undefined for any other text. */
export function parseHttpUrl(text: string): URL | undefined {
  // Like the URL parser, this ignores tabs and line breaks, and accepts any number of slashes.
  const [, authority] =
    /^[\0- ]*https?:[/\\]*([^/\\?#]*)/i.exec(text.replace(/[\t\n\r]/g, '')) ?? []
  if (authority === undefined) return undefined
  const hostLength = authority.length - (authority.lastIndexOf('@') + 1)
  return hostLength > MAX_HOST_LENGTH ? undefined : (URL.parse(text) ?? undefined)
}
