/** The loads of the generator, and their results. */

export interface Target {
  readonly host: string
  readonly port: number
  /** Process id of the server, to measure its processor time; 0 if that is not possible. */
  readonly pid: number
  /** Empty for a baseline, whose responses have no meaning. */
  readonly topic: string
  readonly partitions: number
  /** Fills the page cache before a load that writes much (see `warmPageCache`). */
  readonly warm?: boolean
}

interface ProduceShape {
  readonly records: number
  readonly recordBytes: number
  readonly acks: number
}

export type Work =
  | { kind: 'create-topic' }
  /** Keeps `depth` produce requests in flight on every connection. */
  | (ProduceShape & { kind: 'closed'; connections: number; depth: number; seconds: number })
  /**
   * Sends `rate` produce requests per second, independently of the responses. Latency counts from
   * the intended send time.
   */
  | (ProduceShape & { kind: 'open'; connections: number; rate: number; seconds: number })
  /** Appends until each partition has `megabytes`. */
  | (ProduceShape & { kind: 'fill'; megabytes: number })
  /** Repeatedly reads each connection's partition from start to end. */
  | { kind: 'fetch'; connections: number; maxBytes: number; seconds: number }
  /**
   * Measures from the intended send time of a producer at `rate` until a waiting fetch returns the
   * bytes.
   */
  | (ProduceShape & { kind: 'end-to-end'; rate: number; seconds: number })
  /** Opens `connections`, `burst` at a time, and sends one ApiVersions request on each. */
  | { kind: 'connect'; connections: number; burst: number }
  /**
   * Does the same, then leaves the connections idle, then sends a fetch that waits on each, to
   * measure the memory per connection.
   */
  | (ProduceShape & { kind: 'hold'; connections: number; burst: number })
  /**
   * Sends a waiting fetch on each of `connections`, then appends once and waits for all responses.
   */
  | (ProduceShape & { kind: 'fan-out'; connections: number; burst: number })
  /** Produces on one connection, before and after `connections` idle ones are opened. */
  | (ProduceShape & { kind: 'beside-idle'; connections: number; burst: number; seconds: number })
  /**
   * Runs producers at `rate` and continuous fetches, and measures the latency of `metadataRate`
   * metadata requests per second.
   */
  | (ProduceShape & {
      kind: 'mixed'
      rate: number
      fetchers: number
      metadataRate: number
      seconds: number
    })

export type Load = Target & Work
export type LoadOf<Kind extends Load['kind']> = Target & Extract<Work, { kind: Kind }>

export interface Measured {
  readonly requestsPerSecond?: number
  readonly megabytesPerSecond?: number
  readonly p50Us?: number
  readonly p99Us?: number
  readonly elapsedMs?: number
  /** Server memory per connection, while all are idle and while all have a waiting fetch. */
  readonly idleKilobytes?: number
  readonly parkedKilobytes?: number
  /**
   * `beside-idle`: the latency before the idle connections were opened, and the growth of the
   * server's memory.
   */
  readonly aloneP99Us?: number
  readonly grownMegabytes?: number
  /**
   * Processor cores used during the measurement. A generator at 0.95 or more was the bottleneck.
   */
  readonly generatorCores: number
  readonly serverCores: number
  /** Processor time of the server per request. Unlike rates, it is comparable on a busy machine. */
  readonly serverUsPerRequest?: number
  /** Longest time for which the generator was not scheduled. */
  readonly spinGapMs: number
}
