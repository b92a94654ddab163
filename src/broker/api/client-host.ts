/** Returns the address of a client in the form in which Kafka stores and shows it. */
export function clientHostOf({ remoteAddress }: { readonly remoteAddress: string }): string {
  return `/${remoteAddress}`
}
