/**
 * Thrown when the metadata of this node is damaged or belongs to another cluster. The broker must
 * not start with it, and nothing is deleted because of it.
 */
export class MetadataLogError extends Error {
  override readonly name = 'MetadataLogError'
}

/** Thrown when the metadata log's files are damaged, so that another node's copy would help. */
export class DamagedMetadataLog extends MetadataLogError {}
