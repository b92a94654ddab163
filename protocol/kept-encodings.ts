const kept = new WeakMap<object, (Buffer | undefined)[]>()

/**
 * Marks a draft that many responses share, so that it is encoded once for each version. It must
 * never change. Its encodings live as long as it does.
 */
export function keepEncodings<Draft extends object>(draft: Draft): Draft {
  kept.set(draft, [])
  return draft
}

/** Returns the encodings of a draft by version, or undefined if they are not kept. */
export function encodingsOf(draft: object): (Buffer | undefined)[] | undefined {
  return kept.get(draft)
}
