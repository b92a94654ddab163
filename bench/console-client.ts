import { equal } from 'node:assert/strict'
import type { RecordsData } from '../src/services/console/record-data.ts'

/** Searches the records of a topic step by step, as the console's page does. */
export async function searchConsole(url: string, query: Record<string, string>) {
  let [from, found, scanned] = ['newest', 0, 0]
  for (;;) {
    const response = await fetch(`${url}?${new URLSearchParams({ ...query, from })}`)
    const page: RecordsData = JSON.parse(await response.text())
    equal(response.status, 200, JSON.stringify(page))
    found += page.records.length
    scanned += page.scanned
    if (page.isComplete) return { found, scanned }
    from = `before:${page.position}`
  }
}
