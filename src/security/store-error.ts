/**
 * A key or trust store cannot be used. The message gives the reason without secrets, and is worded
 * to follow the name of the store.
 */
export class StoreError extends Error {
  override readonly name = 'StoreError'
}
