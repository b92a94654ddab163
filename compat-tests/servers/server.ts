/** A broker under test. */
export interface Server {
  readonly kind: 'ottla' | 'kafka' | 'external'
  /** `host:port` for clients. */
  readonly address: string
  /** Folder with the partitions; undefined for a broker that the tests did not start. */
  readonly dataDirectory: string | undefined
  /** Starts the broker, with the same port and data as before. */
  start(): Promise<void>
  /** Shuts the broker down with SIGTERM. */
  stop(): Promise<void>
  /** Kills the broker with SIGKILL. */
  kill(): Promise<void>
  /** Ends the broker in whatever state it is, and removes its data. */
  dispose(): Promise<void>
  /** Returns the last lines of the broker's output. */
  log(): string
}

export type Settings = Readonly<Record<string, string>>

/**
 * Settings that every suite expects: small internal topics, no initial rebalance delay, and short
 * sessions.
 */
export const testSettings: Settings = {
  'group.initial.rebalance.delay.ms': '0',
  'group.min.session.timeout.ms': '500',
  'group.consumer.min.heartbeat.interval.ms': '300',
  'group.consumer.heartbeat.interval.ms': '300',
  'group.streams.min.heartbeat.interval.ms': '300',
  'group.streams.heartbeat.interval.ms': '300',
  'group.streams.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '4',
  'offsets.topic.replication.factor': '1',
}

/** Returns the value of `KAFKA`: `ottla` (default), `real`, or the address of a running broker. */
export function target(): string {
  return process.env['KAFKA'] ?? 'ottla'
}

/** Reports whether tests may end the broker, which is not the case if `KAFKA` is an address. */
export function canBeKilled(): boolean {
  return target() === 'ottla' || target() === 'real'
}
