/** DNS allows 253. Converting an international name takes the square of its length. */
const MAX_HOST_LENGTH = 1_000

/** Undefined unless the text is a URL of HTTP or HTTPS. It takes linear time. */
export function parseHttpUrl(text: string): URL | undefined {
  // As the parser does, it ignores tabs and line breaks, and takes any number of slashes.
  const [, authority] =
    /^[\0- ]*https?:[/\\]*([^/\\?#]*)/i.exec(text.replace(/[\t\n\r]/g, '')) ?? []
  if (authority === undefined) return undefined
  const hostLength = authority.length - (authority.lastIndexOf('@') + 1)
  return hostLength > MAX_HOST_LENGTH ? undefined : (URL.parse(text) ?? undefined)
}
