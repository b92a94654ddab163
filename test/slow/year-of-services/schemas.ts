import { expect } from 'vitest'
import { callAt } from '../../unit/gateways/gateway.ts'
import { eventually } from '../../unit/mirror/side.ts'
import type { Part } from './year.ts'

const SUBJECT = 'sales-value'

interface Version {
  readonly id: number
  readonly version: number
  readonly schema: string
  state: 'live' | 'deleted' | 'purged'
}

export const schemas: Part = async (year, oneIn) => {
  const call = async (method: string, path: string, body?: object) =>
    (await callAt(year.broker.schemaRegistryUrl!, method, path, { body })).json
  const register = async (subject: string, schema: string) => {
    const { id } = await call('POST', `/subjects/${subject}/versions`, { schema })
    expect(id, 'a new schema gets a new id').toBeGreaterThan(highestId)
    highestId = id
    return call('POST', `/subjects/${subject}`, { schema })
  }
  const isAccepted = ({ id }: Version) =>
    year.broker.produce('sales', [{ key: 'k', value: Buffer.of(0, 0, 0, id >> 8, id) }]).then(
      () => true,
      ({ message }) => (/schema/.test(message) ? false : message),
    )
  const configs = { 'confluent.value.schema.validation': true }
  await year.broker.createTopics([{ name: 'sales', configs }])
  const versions: Version[] = []
  let highestId = 0
  let level: string | undefined
  const evolve = async () => {
    const fields = [{ name: `field${year.step}`, type: 'null', default: null }]
    const schema = JSON.stringify({ type: 'record', name: 'Sale', fields })
    const { id, version } = await register(SUBJECT, schema)
    versions.push({ id, version, schema, state: 'live' })
    // The highest id is that of a schema which compaction removes.
    await register('brief', JSON.stringify({ type: 'fixed', name: 'Brief', size: year.step + 1 }))
    for (const query of ['', '?permanent=true']) await call('DELETE', `/subjects/brief${query}`)
  }

  return async () => {
    const live = versions.filter(({ state }) => state === 'live')
    if (year.step > 0) {
      expect(await call('GET', `/subjects/${SUBJECT}/versions`)).toEqual(live.map((v) => v.version))
    }
    expect((await call('GET', `/config/${SUBJECT}`)).compatibilityLevel).toBe(level)
    for (const { id, schema, state } of versions) {
      const found = await call('GET', `/schemas/ids/${id}`)
      expect(found.schema).toBe(state === 'purged' ? undefined : schema)
    }
    // The broker reads the schemas only when it has a record to check, which may be months apart.
    if (year.isLast || oneIn(4)) {
      const accepted = () => Promise.all(versions.map(isAccepted))
      await eventually(accepted).toEqual(versions.map(({ state }) => state === 'live'))
    }

    if (live.length < 2 || oneIn(3)) await evolve()
    const [oldest] = live
    if (oldest !== undefined && live.length > 1 && oneIn(2)) {
      const path = `/subjects/${SUBJECT}/versions/${oldest.version}`
      await call('DELETE', path)
      oldest.state = oneIn(3) ? 'deleted' : 'purged'
      if (oldest.state === 'purged') await call('DELETE', `${path}?permanent=true`)
    }
    // This change in each step closes a segment, which can then be compacted.
    level = level === undefined ? 'FULL' : undefined
    await call(level ? 'PUT' : 'DELETE', `/config/${SUBJECT}`, level && { compatibility: level })
  }
}
