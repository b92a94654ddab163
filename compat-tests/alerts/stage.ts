import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { deployFolder } from '../operations/helm.ts'
import { Prometheus } from '../operations/prometheus.ts'
import { startCluster } from '../servers/cluster.ts'
import type { Postgres } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'

export type Stage = Awaited<ReturnType<typeof startStage>>

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000 }

/** Starts nodes with their services, and a Prometheus whose rules run `speed` times as fast. */
export async function startStage(server: Postgres, nodes: number, speed: number) {
  const ports: Record<string, string>[] = []
  while (ports.length < nodes) {
    const own: Record<string, string> = {}
    for (const name of ['metrics', 'connect', 'sql', 'http'])
      own[`ottla.${name}.port`] = `${await freePort()}`
    ports.push(own)
  }
  const rules = shippedRules(speed)
  const scrapeInterval = nodes === 1 ? '1s' : '3s'
  const prometheus = await Prometheus.start({
    job: 'ottla',
    path: '/metrics',
    rules,
    scrapeInterval,
  })
  const cluster = await startCluster(
    {},
    { kind: 'ottla', nodes, hasDefaultSessions: true, settingsOf: (id) => ports[id - 1]! },
  )
  const addressOf = (service: string, at = 0) => `127.0.0.1:${ports[at]![`ottla.${service}.port`]}`
  const ready = (at: number) =>
    until(
      'the services answer',
      async () => (await fetch(`http://${addressOf('metrics', at)}/readyz`)).ok,
    )
  for (const at of ports.keys()) await ready(at)
  prometheus.scrape(Object.fromEntries(ports.map((_, at) => [at + 1, addressOf('metrics', at)])))
  return {
    ...{ server, cluster, prometheus, addressOf, ready },
    dispose: () => Promise.all([prometheus.stop(), cluster.dispose()]),
  }
}

/** Divides each duration, and each number of seconds that an age is compared with, by `speed`. */
export function shippedRules(speed: number): object {
  const text = readFileSync(`${deployFolder}/prometheus/rules.yaml`, 'utf8')
    .replace(/\b(\d+)([smh])\b/g, (_, count, unit) => `${(count * UNIT_MS[unit]!) / speed}ms`)
    .replace(/(?<=[>=*] )(300|900|3600|7200)\b/g, (seconds) => `${Number(seconds) / speed}`)
  return parse(text)
}
