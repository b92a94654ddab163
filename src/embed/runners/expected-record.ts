/** The expected fields of a record. Omitted fields match anything. */
export interface ExpectedRecord {
  /** The whole key, which is compared in the same way as `value`. */
  readonly key?: string | number | boolean | object | null
  /**
   * The whole value: text, bytes, null, or the value parsed as JSON or decoded by its schema.
   * `expect.objectContaining` and similar matchers work here.
   */
  readonly value?: unknown
  /**
   * A part of the value: some of its fields, at any depth, as for `toMatchObject`; or a piece of
   * its bytes or its text, or a pattern for one.
   */
  readonly valueContaining?: unknown
  /** Some of the headers, each with its whole text or a pattern for a piece of it. */
  readonly headers?: Readonly<Record<string, string | RegExp>>
  readonly partition?: number
}
