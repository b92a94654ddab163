import type { Measured, Work } from './load.ts'

export type Figure =
  'requestsPerSecond' | 'megabytesPerSecond' | 'p50Us' | 'elapsedMs' | 'parkedKilobytes'

/** What a scenario is compared with, measured in the same round. */
export type Baseline =
  | {
      readonly server: 'raw-echo' | 'raw-tcp-file' | 'raw-file-tcp'
      readonly options?: readonly string[]
    }
  /** The broker itself in another scenario. */
  | { readonly scenario: string; readonly preload?: string }
  /** For absolute values without a ratio. */
  | 'none'

export interface Scenario {
  readonly name: string
  readonly params: string
  readonly load: Work
  readonly partitions: number
  readonly settings?: Readonly<Record<string, string>>
  /** Megabytes to append to every partition before the load. */
  readonly fillMegabytes?: number
  readonly figure: Figure
  readonly baseline: Baseline
  readonly baselineLoad?: Work
  readonly baselineFigure?: Figure
  /** Computes the ratio; the default is candidate / baseline. */
  readonly ratio?: (candidate: number, baseline: number) => number
  /**
   * Ratios that the broker should reach, and below which there is a regression. With `atMost` they
   * are upper limits.
   */
  readonly target: number
  readonly alarm?: number
  readonly atMost?: boolean
  /** True if the load writes much, so that the page cache must be warmed up. */
  readonly writes?: boolean
}

const oneRecord = { records: 1, recordBytes: 100, acks: 1 }
const seconds = Number(process.env['OTTLA_BENCH_SECONDS'] ?? 2)
/**
 * Keeps as much data as the baseline that writes files, because new pages in the page cache would
 * dominate the measurement.
 */
const flushOs = {
  'ottla.flush.policy': 'os',
  'log.segment.bytes': '67108864',
  'log.retention.bytes': '67108864',
  'log.retention.check.interval.ms': '100',
  'log.segment.delete.delay.ms': '0',
}
const keepAll = { 'ottla.flush.policy': 'os', 'log.segment.bytes': '134217728' }
const manyConnections = { ...flushOs, 'max.connections.per.ip': '2147483647' }

function closed(
  connections: number,
  depth: number,
  records: number,
  recordBytes: number,
  acks = 1,
): Work {
  return { kind: 'closed', connections, depth, seconds, records, recordBytes, acks }
}

const one = closed(1, 1, 1, 100)
const tiny = closed(50, 1, 1, 100)
/**
 * Baseline of loads with a fixed rate. Between two requests the processor sleeps, and waking it
 * takes as long as a response.
 */
const oneAt = (rate: number): Work => ({
  kind: 'open',
  connections: 1,
  rate,
  seconds,
  ...oneRecord,
})
const fetchMegabyte: Work = { kind: 'fetch', connections: 1, maxBytes: 1024 * 1024, seconds }
const fetch64k: Work = { kind: 'fetch', connections: 4, maxBytes: 64 * 1024, seconds }
const echo: Baseline = { server: 'raw-echo' }
const toFile: Baseline = { server: 'raw-tcp-file' }

export const scenarios: readonly Scenario[] = [
  {
    name: 'produce-tiny',
    params: '50 connections, depth 1, 1 x 100 B, 4 partitions',
    load: tiny,
    partitions: 4,
    settings: flushOs,
    figure: 'requestsPerSecond',
    baseline: echo,
    target: 0.65,
    alarm: 0.5,
  },
  {
    name: 'produce-tiny-d5',
    params: '50 connections, depth 5, 1 x 100 B, 4 partitions',
    load: closed(50, 5, 1, 100),
    partitions: 4,
    settings: flushOs,
    figure: 'requestsPerSecond',
    baseline: echo,
    target: 0.45,
    alarm: 0.3,
  },
  {
    name: 'produce-16k',
    params: '4 connections, depth 10, 16 x 1000 B',
    load: closed(4, 10, 16, 1000),
    partitions: 4,
    settings: flushOs,
    figure: 'megabytesPerSecond',
    baseline: toFile,
    target: 0.7,
    alarm: 0.5,
    writes: true,
  },
  {
    name: 'produce-100k',
    params: '4 connections, depth 5, 100 x 1 KiB',
    load: closed(4, 5, 100, 1024),
    partitions: 4,
    settings: flushOs,
    figure: 'megabytesPerSecond',
    baseline: toFile,
    target: 0.75,
    alarm: 0.55,
    writes: true,
  },
  {
    name: 'produce-1m',
    params: '4 connections, depth 3, 1000 x 1 KiB',
    load: closed(4, 3, 1000, 1024),
    partitions: 4,
    settings: { ...flushOs, 'message.max.bytes': '2097152' },
    figure: 'megabytesPerSecond',
    baseline: toFile,
    target: 0.8,
    alarm: 0.6,
    writes: true,
  },
  {
    name: 'produce-crc',
    params: 'produce-16k with checksums checked and unchecked',
    load: closed(4, 10, 16, 1000),
    partitions: 4,
    settings: flushOs,
    figure: 'megabytesPerSecond',
    baseline: { scenario: 'produce-16k', preload: './baselines/crc-unchecked.cjs' },
    target: 0.8,
    alarm: 0.7,
    writes: true,
  },
  {
    name: 'produce-fsync',
    params: 'produce-tiny, acks=all after fdatasync',
    load: closed(50, 1, 1, 100, -1),
    partitions: 4,
    settings: { ...flushOs, 'ottla.flush.policy': 'sync' },
    figure: 'requestsPerSecond',
    baseline: { scenario: 'produce-tiny' },
    target: 0.2,
  },
  {
    name: 'produce-many-parts',
    params: 'produce-tiny on 1,200 partitions',
    load: tiny,
    partitions: 1200,
    settings: flushOs,
    figure: 'requestsPerSecond',
    baseline: { scenario: 'produce-tiny' },
    target: 0.8,
    alarm: 0.6,
  },
  {
    name: 'fetch-hot',
    params: '1 connection, 1 MiB per partition, cached log',
    load: fetchMegabyte,
    partitions: 1,
    settings: keepAll,
    fillMegabytes: 120,
    figure: 'megabytesPerSecond',
    baseline: { server: 'raw-file-tcp', options: ['1048576'] },
    target: 0.85,
    alarm: 0.65,
  },
  {
    name: 'fetch-64k',
    params: '4 connections, 64 KiB per partition',
    load: fetch64k,
    partitions: 4,
    settings: keepAll,
    fillMegabytes: 60,
    figure: 'megabytesPerSecond',
    baseline: { server: 'raw-file-tcp', options: ['65536'] },
    target: 0.7,
    alarm: 0.5,
  },
  {
    name: 'latency-1',
    params: '1 connection, depth 1, 1 x 100 B',
    load: one,
    partitions: 1,
    settings: flushOs,
    figure: 'p50Us',
    baseline: echo,
    target: 1.4,
    alarm: 2,
    atMost: true,
  },
  {
    name: 'latency-mid',
    params: '10 connections, 3,000 requests/s open loop, 10 x 1 KiB',
    load: {
      kind: 'open',
      connections: 10,
      rate: 3000,
      seconds,
      records: 10,
      recordBytes: 1024,
      acks: 1,
    },
    partitions: 4,
    settings: flushOs,
    figure: 'p50Us',
    baseline: echo,
    baselineLoad: oneAt(3000),
    target: 2.2,
    alarm: 3.5,
    atMost: true,
  },
  {
    name: 'latency-e2e',
    params: '1,000/s produce to a parked fetch',
    load: { kind: 'end-to-end', rate: 1000, seconds, ...oneRecord },
    partitions: 1,
    settings: flushOs,
    figure: 'p50Us',
    baseline: echo,
    baselineLoad: oneAt(1000),
    target: 3.5,
    alarm: 5,
    atMost: true,
  },
  {
    name: 'mixed',
    params: '3,000/s of 100 KB, 4 fetchers at most, metadata 200/s',
    load: {
      kind: 'mixed',
      rate: 3000,
      fetchers: 4,
      metadataRate: 200,
      seconds,
      records: 100,
      recordBytes: 1024,
      acks: 1,
    },
    partitions: 4,
    settings: flushOs,
    figure: 'p50Us',
    baseline: echo,
    baselineLoad: one,
    target: 40,
    alarm: 80,
    atMost: true,
    writes: true,
  },
  {
    name: 'conns-10k',
    params: 'connect and ApiVersions, 10,000 connections',
    load: { kind: 'connect', connections: 10_000, burst: 500 },
    partitions: 0,
    settings: manyConnections,
    figure: 'requestsPerSecond',
    baseline: echo,
    target: 0.55,
    alarm: 0.35,
  },
  {
    name: 'conns-10k-rss',
    params: '10,000 connections, idle and then with a parked fetch, KiB each',
    load: { kind: 'hold', connections: 10_000, burst: 500, ...oneRecord },
    partitions: 1,
    settings: manyConnections,
    figure: 'parkedKilobytes',
    baseline: 'none',
    target: 16,
    alarm: 30,
    atMost: true,
  },
  {
    name: 'fanout-10k',
    params: '10,000 parked fetches, 1 produce',
    load: { kind: 'fan-out', connections: 10_000, burst: 500, ...oneRecord },
    partitions: 1,
    settings: manyConnections,
    figure: 'elapsedMs',
    baseline: echo,
    baselineLoad: tiny,
    baselineFigure: 'requestsPerSecond',
    ratio: (elapsedMs, echoPerSecond) => elapsedMs / ((10_000 / echoPerSecond) * 1000),
    target: 6,
    alarm: 15,
    atMost: true,
  },
]

export function figureOf(measured: Measured, figure: Figure): number {
  const value = measured[figure]
  if (value === undefined || Number.isNaN(value))
    throw new Error(`the load did not measure ${figure}`)
  return value
}
