/** The text forms of arrays and of hstore. They are values of parameters, not SQL. */

const TO_ESCAPE = /["\\]/

/** Returns the text quoted as an item of an array or of an hstore. */
export function item(text: string | null | undefined): string {
  if (text === null || text === undefined) return 'NULL'
  return TO_ESCAPE.test(text) ? `"${text.replace(/["\\]/g, '\\$&')}"` : `"${text}"`
}

/** Returns the text of an array. Each of `items` is a result of `item`, or a nested array. */
export function arrayOf(items: readonly string[], typeName: string): string {
  return `{${items.join(typeName === 'box' ? ';' : ',')}}`
}

export function hstoreOf(entries: readonly (readonly [string, string | null])[]): string {
  return entries.map(([key, value]) => `${item(key)}=>${item(value)}`).join()
}

export function floatText(number: number): string {
  return Object.is(number, -0) ? '-0' : `${number}`
}

export function byteaOf(bytes: Buffer): string {
  return `\\x${bytes.toString('hex')}`
}

/** Returns Debezium's bytes as a string of bits. The first byte has the lowest bits. */
export function bitsText(bytes: Buffer, length: number): string {
  const digits = Array.from(bytes, (byte) => byte.toString(2).padStart(8, '0'))
  return digits.reverse().join('').replace(/^0+/, '').padStart(length, '0')
}
