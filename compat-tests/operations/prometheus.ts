import { equal } from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command } from '../runner/command.ts'
import { prometheus as programs } from '../runner/toolchains.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import { replaceFile, type StatefulSet, workFolder } from './stateful-set.ts'

export interface Series {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [number, string]
}

/** Scrapes the pods as their ServiceMonitor says, and evaluates their PrometheusRule. */
export class Prometheus {
  readonly job: string
  readonly #process: Command
  readonly #url: string

  private constructor(set: StatefulSet, port: number) {
    const [{ path, port: portName, relabelings }] =
      set.manifests.one('ServiceMonitor').spec.endpoints
    this.job = relabelings[0]?.replacement ?? ''
    const [rules, targets, config] = [fileOf('rules'), fileOf('targets'), fileOf('prometheus')]
    set.onChange = () => {
      const groups = set.pods.map((pod) => ({
        targets: [`${pod.address}:${pod.port(portName)}`],
        labels: { instance: pod.name },
      }))
      replaceFile(targets, JSON.stringify(groups))
    }
    set.onChange()
    const job = { job_name: this.job, metrics_path: path, file_sd_configs: [{ files: [targets] }] }
    const global = { scrape_interval: '2s', evaluation_interval: '1s' }
    writeFileSync(rules, JSON.stringify(set.manifests.one('PrometheusRule').spec))
    writeFileSync(config, JSON.stringify({ global, rule_files: [rules], scrape_configs: [job] }))
    this.#url = `http://127.0.0.1:${port}`
    this.#process = new Command(programs().prometheus, [
      `--config.file=${config}`,
      `--web.listen-address=127.0.0.1:${port}`,
      `--storage.tsdb.path=${join(workFolder, 'series')}`,
    ])
  }

  static async start(set: StatefulSet): Promise<Prometheus> {
    const started = new Prometheus(set, await freePort())
    await until('Prometheus is ready', () => {
      equal(started.#process.child.exitCode, null, started.#process.complaints)
      return started.#process.complaints.includes('Server is ready')
    })
    return started
  }

  async query(query: string): Promise<readonly Series[]> {
    const response = await fetch(`${this.#url}/api/v1/query?${new URLSearchParams({ query })}`)
    const text = await response.text()
    equal(response.status, 200, `${query}: ${text}`)
    return JSON.parse(text).data.result
  }

  /** Names of the alerts that are pending or firing. */
  async alerts(): Promise<string[]> {
    const series = await this.query('count by (alertname) (ALERTS)')
    return series.map(({ metric }) => metric['alertname'] ?? '').sort()
  }

  stop(): Promise<void> {
    return this.#process.end('SIGKILL')
  }
}

function fileOf(name: string): string {
  return join(workFolder, `${name}.json`)
}
