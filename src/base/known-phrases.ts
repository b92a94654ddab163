// The parts of messages by which a program in another process tells one failure from another, where
// the protocol has no code for it. Writer and reader may be of different releases, so none changes.

export const BACKLOG_LIMIT = 'ottla.backlog.max.bytes'
export const CANNOT_SERVE_HTTP = 'cannot serve HTTP'
export const PORT_IN_USE = 'the port is in use'
export const IN_USE_BY = 'in use by'
/** Kafka Connect has these words too. */
export const NOT_STOPPED = 'STOPPED state'
export const WORKER_FAILED = 'a worker has failed'
/** Begins an error that has a place in a script. */
export const AT_LINE = 'line '
/** Stands between a user and the right that it lacks. */
export const NEEDS = ' needs '
