/**
 * The key under which an object has finished JSON, whose numbers JavaScript would round. It is a
 * global symbol, since the formats of schemas are in another bundle.
 */
export const JSON_TEXT = Symbol.for('ottla.jsonText')

export function jsonTextIn(data: unknown): string | undefined {
  return Object(data)[JSON_TEXT]
}
