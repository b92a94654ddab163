/** Maximum length of a string, in UTF-8 bytes, in stored records and old response versions. */
const MAX_TEXT_BYTES = 32_767

export function isStorableText(text: string): boolean {
  return 3 * text.length <= MAX_TEXT_BYTES || Buffer.byteLength(text) <= MAX_TEXT_BYTES
}
