/** With this header, a record is stored only if its key's last record has that offset. */
export const EXPECTED_OFFSET_HEADER = 'ottla-expected-offset'

/** The offset of a key that has no record, or a tombstone as its last. */
export const NO_RECORD = -1

/** Why a conditional append was refused. */
export interface Conflict {
  /** The offset that the record expected. Undefined if an open transaction has written the key. */
  readonly expectedOffset: number | undefined
  /** The key's actual offset. Undefined if an open transaction or the refused batch wrote it. */
  readonly currentOffset: number | undefined
}

// Kafka has no error code for a conflict, so clients recognize it by these messages.

export function conflictMessage(expected: number, current: number): string {
  return `conflict: ${EXPECTED_OFFSET_HEADER} is ${expected}, but the current offset of the key is ${current}`
}

export function inTransactionMessage(): string {
  return `conflict: ${EXPECTED_OFFSET_HEADER} cannot be met while an open transaction has written the key`
}

const CONFLICT =
  /^(?:record \d+: )?conflict: ottla-expected-offset (?:is (-?\d+), but the current offset of the key is (-?\d+)(,)?|cannot be met)/

/** Reads the message of an INVALID_RECORD. Returns undefined if it has another cause. */
export function conflictIn(message: string): Conflict | undefined {
  const match = CONFLICT.exec(message)
  if (match === null) return undefined
  const [, expectedOffset, currentOffset] = match.map((text) => (text ? Number(text) : undefined))
  // If a clause follows the offset, it belongs to an earlier record of the refused batch.
  return { expectedOffset, currentOffset: match[3] === undefined ? currentOffset : undefined }
}

export function isConditional(record: {
  readonly headers?: readonly { readonly key: string }[] | undefined
}): boolean {
  return record.headers?.some(({ key }) => key === EXPECTED_OFFSET_HEADER) ?? false
}

export function expectedOffsetHeader(offset: number): { key: string; value: Buffer } {
  return { key: EXPECTED_OFFSET_HEADER, value: Buffer.from(String(offset)) }
}

/** Parses an expected offset that a person gives. Returns undefined if it is invalid. */
export function expectedOffsetOf(text: string): number | undefined {
  return /^(-1|\d{1,15})$/.test(text) ? Number(text) : undefined
}

export function noKeyIndexMessage(topic: string): string {
  return `the topic ${topic} has no key index; switch it on with: ottla config set -t ${topic} ottla.key.index=true`
}
