/** Confluent's converter uses these names for unnamed records, map entries and unions. */
const NAMESPACE = 'io.confluent.connect.avro'
export const UNNAMED = `${NAMESPACE}.ConnectDefault`
export const MAP_ENTRY = `${NAMESPACE}.MapEntry`
export const UNION = `${NAMESPACE}.Union`

/** Makes a name valid in Avro, as Confluent's `scrub.invalid.names` does. */
export function scrubName(name: string): string {
  const hex = (text: string) => Buffer.from(text).toString('hex').toUpperCase()
  const encoded = name.replace(/[^\w .*-]+/g, (text) => hex(text).replace(/../g, '%$&'))
  return `${/^\D/.test(encoded) ? '' : 'x'}${encoded.replace(/\W/g, '_')}`
}
