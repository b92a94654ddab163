/** Testcontainers modules decide by the tag: from 8.0.0 on they do not start ZooKeeper. */
export const image = 'ottla-compat:8.0.0'
export const olderImage = 'ottla-compat:7.9.0'
/** The target `sql` of the Dockerfile. */
export const sqlImage = 'ottla-compat-sql:8.0.0'
