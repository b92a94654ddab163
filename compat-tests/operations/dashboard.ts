import { ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { until } from '../servers/until.ts'
import { deployFolder } from './helm.ts'
import type { Prometheus } from './prometheus.ts'

interface Dashboard {
  readonly templating: { readonly list: readonly { type: string; query: string }[] }
  readonly panels: readonly { type: string; title: string; targets?: { expr: string }[] }[]
}

/** Throws unless each variable has values, and each query of each panel returns numbers. */
export async function requireDashboardData(prometheus: Prometheus): Promise<void> {
  const text = readFileSync(`${deployFolder}/grafana/ottla.json`, 'utf8')
    .replaceAll('$job', prometheus.job)
    .replace(/\$(instance|topic|group)\b/g, '.*')
    .replaceAll('$__rate_interval', '1m')
  const { templating, panels }: Dashboard = JSON.parse(text)
  for (const { query } of templating.list.filter(({ type }) => type === 'query')) {
    const [, selector = '', label = ''] = /^label_values\((.*), (\w+)\)$/.exec(query) ?? []
    await until(query, async () => (await prometheus.query(selector))[0]?.metric[label])
  }
  for (const { title, targets = [] } of panels.filter(({ type }) => type !== 'row')) {
    ok(targets.length > 0, title)
    for (const { expr } of targets) {
      await until(`${title}: ${expr}`, async () => {
        const series = await prometheus.query(expr)
        return series.length > 0 && series.every(({ value }) => Number.isFinite(Number(value[1])))
      })
    }
  }
  // A query with a fallback has a result even if its metric is misspelt.
  for (const name of new Set(text.match(/\b(kafka|ottla|process)_\w+/g))) {
    ok((await prometheus.query(`count(${name})`)).length > 0, name)
  }
}
