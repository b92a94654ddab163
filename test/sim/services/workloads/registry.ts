import { brokenPromises } from '../../checks/check.ts'
import { type RegistryHistory, registryChecks } from '../checks/registry.ts'
import { NODES, type Workload } from '../scene.ts'

const SUBJECTS = ['orders', 'users']

type Versions = readonly { subject: string; version: number; id: number; schema: string }[]

/** Any two are compatible, since the field has a default. */
function schemaWith(name: string): string {
  return JSON.stringify({ type: 'record', name: 'R', fields: [{ name, type: 'int', default: 0 }] })
}

/** Three clients register new and known schemas on any node, while another lists them. */
export const registry: Workload = {
  portKey: 'ottla.schema.registry.port',
  port: 8100,
  begin(scene) {
    const { random } = scene
    const history: RegistryHistory = { registrations: [], listings: [] }
    let count = 0

    const register = async () => {
      const subject = random.pick(SUBJECTS)
      const schema = `f${random.oneIn(4) ? random.below(count) : count++}`
      const { json } = await scene.call<{ id: number }>('POST', `/subjects/${subject}/versions`, {
        json: { schema: schemaWith(schema) },
      })
      if (json) history.registrations.push({ subject, schema, id: json.id, ackedMs: scene.nowMs })
      return json !== undefined
    }

    const list = async (node: number, subject: string) => {
      const askedMs = scene.nowMs
      const { json } = await scene.call<Versions>('GET', `/schemas?subjectPrefix=${subject}`, {
        node,
      })
      const versions = json?.map((each) => ({
        ...each,
        schema: JSON.parse(each.schema).fields[0].name,
      }))
      if (versions) history.listings.push({ node, subject, askedMs, versions })
      return versions !== undefined
    }

    return {
      history,
      prepare: async () => undefined,
      async work() {
        await Promise.all([
          ...NODES.map(() => scene.repeat(1_000, register)),
          scene.repeat(600, () => list(random.pick(NODES), random.pick(SUBJECTS))),
        ])
        for (const node of NODES) {
          for (const subject of SUBJECTS) await scene.repeat(100, () => list(node, subject))
        }
      },
      broken: () => brokenPromises(registryChecks, history),
    }
  },
}
