/**
 * Returns an IP address in the form that sockets report, or undefined if the text is not an
 * address.
 */
export function canonicalAddress(text: string): string | undefined {
  if (text.includes(':')) {
    // The URL parser yields the canonical form of RFC 5952.
    const url = `http://[${text}]/`
    return URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : undefined
  }
  const isAddress = /^\d{1,3}(\.\d{1,3}){3}$/.test(text) && URL.canParse(`http://${text}/`)
  return isAddress ? new URL(`http://${text}/`).hostname : undefined
}
