/** Names by which Confluent's converter marks what Avro or Connect has no type for. */
const NAMESPACE = 'io.confluent.connect.avro'
export const UNNAMED = `${NAMESPACE}.ConnectDefault`
export const MAP_ENTRY = `${NAMESPACE}.MapEntry`
export const UNION = `${NAMESPACE}.Union`

/** A name that Avro allows, made as Confluent's `scrub.invalid.names` does. */
export function scrubbed(name: string): string {
  const hex = (text: string) => Buffer.from(text).toString('hex').toUpperCase()
  const encoded = name.replace(/[^\w .*-]+/g, (text) => hex(text).replace(/../g, '%$&'))
  return `${/^\D/.test(encoded) ? '' : 'x'}${encoded.replace(/\W/g, '_')}`
}
