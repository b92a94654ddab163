/** Thrown when all log directories are offline and nothing can be stored. */
export class NoDirectoryLeft extends Error {
  override readonly name = 'NoDirectoryLeft'

  constructor() {
    super('all log directories have failed')
  }
}
