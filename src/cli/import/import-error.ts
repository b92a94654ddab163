/** Why a cluster cannot be imported. The message is written for users. */
export class ImportError extends Error {
  override readonly name = 'ImportError'
}
