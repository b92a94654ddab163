import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { delivery } from './conformance/delivery.ts'
import { format } from './conformance/format.ts'
import { sessions } from './conformance/sessions.ts'
import { subscriptions } from './conformance/subscriptions.ts'
import { Stage, WITH_MQTT } from './stage.ts'

const checks = { ...format, ...sessions, ...delivery, ...subscriptions }

/** How many statements each section of the specifications has. They are numbered from 1. */
const SECTIONS = {
  4: `1.5.3:3 2.2.2:2 2.3.1:7 3.1.0:2 3.1.2:24 3.1.3:11 3.1.4:5 3.2.0:1 3.2.2:6 3.3.1:12 3.3.2:3
    3.3.4:1 3.3.5:2 3.6.1:1 3.8.1:1 3.8.3:4 3.8.4:6 3.9.3:2 3.10.1:1 3.10.3:2 3.10.4:6 3.12.4:1
    3.14.1:1 3.14.4:3 4.1.0:2 4.3.1:1 4.3.2:2 4.3.3:2 4.4.0:1 4.5.0:2 4.6.0:6 4.7.1:3 4.7.2:1
    4.7.3:4 4.8.0:2 6.0.0:4 7.0.0:2 7.1.1:1 7.1.2:1`,
  5: `1.5.4:3 1.5.5:1 1.5.7:1 2.1.3:1 2.2.1:6 2.2.2:1 3.1.0:2 3.1.2:30 3.1.3:12 3.1.4:6 3.2.0:2
    3.2.2:22 3.3.1:13 3.3.2:20 3.3.4:10 3.4.2:3 3.5.2:3 3.6.1:1 3.6.2:3 3.7.2:3 3.8.1:1 3.8.3:5
    3.8.4:8 3.9.2:2 3.9.3:2 3.10.1:1 3.10.3:2 3.10.4:6 3.11.2:2 3.11.3:2 3.12.4:1 3.14.0:1 3.14.1:1
    3.14.2:4 3.14.4:3 3.15.1:1 3.15.2:3 4.1.0:2 4.2:1 4.3.1:1 4.3.2:5 4.3.3:13 4.4.0:2 4.5.0:2
    4.6.0:6 4.7.0:1 4.7.1:2 4.7.2:1 4.7.3:4 4.8.2:6 4.9.0:3 4.12.0:7 4.12.1:2 4.13.1:1 4.13.2:1
    6.0.0:4`,
}
/** Version 5 begins this section with the number 2. */
const UNUSED = 'MQTT-2.2.1-1'

const page = new URL('../../../../docs/internals/mqtt-conformance.md', import.meta.url)
const idsIn = (cell = '') => cell.match(/MQTT-[\d.]+-\d+/g) ?? []
const rows = readFileSync(page, 'utf8')
  .split('\n')
  .filter((line) => line.startsWith('|') && idsIn(line).length > 0)
  .map((line) => {
    const [, older, newer, , last = ''] = line.split('|')
    return { 4: idsIn(older), 5: idsIn(newer), check: /^ `(.+)` $/.exec(last)?.[1] }
  })

it.each([4, 5] as const)('the page has each statement of level %i once', (version) => {
  const all = SECTIONS[version].split(/\s+/).flatMap((entry) => {
    const [section, count] = entry.split(':')
    return Array.from({ length: Number(count) }, (_, index) => `MQTT-${section}-${index + 1}`)
  })
  const listed = rows.flatMap((row) => row[version])
  expect(listed.sort()).toEqual(all.filter((id) => id !== UNUSED).sort())
})

it('the page names all checks, and no others', () => {
  const named = new Set(rows.flatMap(({ check }) => check ?? []))
  expect([...named].sort()).toEqual(Object.keys(checks).sort())
})

describe('the gateway passes', () => {
  let broker: EmbeddedBroker
  beforeAll(async () => {
    broker = await startBroker(WITH_MQTT)
  })
  afterAll(() => broker.close())

  for (const [name, check] of Object.entries(checks)) {
    // It waits for the machine's clock, so test/slow runs it.
    if (name === 'keep-alive') continue
    for (const version of [4, 5] as const) {
      if (!rows.some((row) => row.check === name && row[version].length > 0)) continue
      it(`${name}, ${version === 4 ? '3.1.1' : '5'}`, async () => {
        const stage = new Stage(broker, version)
        await check(stage).finally(() => stage.close())
      })
    }
  }
})
