/**
 * Returns a random uuid in Kafka's 22-character base64url form, for clusters, topics, log
 * directories and broker incarnations. It never starts with a dash, which command lines would treat
 * as an option.
 */
export function randomUuid(random: { bytes(length: number): Buffer }): string {
  for (;;) {
    const bytes = random.bytes(16)
    // Version 4, variant 1 (RFC 4122).
    bytes[6] = (bytes[6]! & 0x0f) | 0x40
    bytes[8] = (bytes[8]! & 0x3f) | 0x80
    const text = bytes.toString('base64url')
    if (!text.startsWith('-')) return text
  }
}
