/** Why a cluster cannot be restored. The message is written for users. */
export class RestoreError extends Error {
  override readonly name = 'RestoreError'
}
