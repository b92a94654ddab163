import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../runner/command.ts'
import { prometheus } from '../runner/toolchains.ts'
import { deployFolder } from './helm.ts'
import { workFolder } from './stateful-set.ts'

/** The values of the series of services and mirrors, by their name with labels. */
export type Scrape = Map<string, number>

/** Scrapes metrics ports on loopback, and adds the labels that Prometheus would. */
export async function scrape(...ports: number[]): Promise<Scrape> {
  const all: Scrape = new Map()
  for (const port of ports) {
    const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
    const lines = /^(ottla_(?:connector|query|webhook|mirror|services)_\w+)(?:\{(.*)\})? (\S+)$/gm
    for (const [, name, labels = '', value] of page.matchAll(lines)) {
      all.set(`${name}{job="ottla",instance="${port}",${labels}}`, Number(value))
    }
  }
  return all
}

/** Returns the value of the first series that has all these texts in its name or labels. */
export function valueIn(scraped: Scrape, ...texts: string[]): number | undefined {
  return [...scraped].find(([series]) => texts.every((text) => series.includes(text)))?.[1]
}

/**
 * Throws unless the shipped rules fire exactly these alerts once the scraped values have lasted for
 * 40 minutes. The series in `growth` grow by that much in each minute.
 */
export async function requireAlerts(
  scraped: Scrape,
  alerts: readonly (readonly [alertname: string, label: string])[],
  growth: (series: string) => number = () => 0,
): Promise<void> {
  const test = {
    interval: '1m',
    input_series: [...scraped].map(([series, value]) => ({
      series,
      values: `${value}+${growth(series)}x40`,
    })),
    promql_expr_test: [
      {
        expr: `count without (job, severity, alertstate)
          (ALERTS{alertstate="firing", alertname!="OttlaNotScraped"})`,
        eval_time: '40m',
        exp_samples: alerts.map(([name, label]) => ({
          labels: `{alertname="${name}",${label}}`,
          value: 1,
        })),
      },
    ],
  }
  const file = join(workFolder, 'scraped.test.json')
  const rules = `${deployFolder}/prometheus/rules.yaml`
  writeFileSync(file, JSON.stringify({ rule_files: [rules], tests: [test] }))
  await run(prometheus().promtool, ['test', 'rules', file])
}
