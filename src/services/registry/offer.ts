import { HttpError } from '../../http/http-error.ts'
import type { Registered } from '../listings.ts'
import type { Offers } from '../offers.ts'
import { RegistryError } from '../schemas/registry-error.ts'
import { SubjectRights } from '../schemas/subject-rights.ts'
import { qualifySubject } from '../schemas/subjects.ts'
import { requireBasis } from '../stale-edits.ts'
import { schemaIn, versionNamed } from './http-fields.ts'
import type { Registry } from './registry.ts'

/** Lets the console change schemas. Deletions are soft, so that records can still be decoded. */
export function registryOffer(
  { catalog, registration, configuration, deletion, guard }: Registry,
  topic: string,
  host: string,
): NonNullable<Offers['registry']> {
  const compatibilityOf = (subject: string) => configuration.settingsFor(subject).compatibilityLevel
  const versionsOf = async (subject: string) => {
    try {
      return (await catalog.versions(subject, false)).map(({ version }) => version)
    } catch (error) {
      if (error instanceof RegistryError && error.status === 404) return []
      throw error
    }
  }
  return {
    host,
    compatibilityOf,
    async change(verb, { user, address, name, json, basis }) {
      const rights = new SubjectRights(user, topic)
      if (!rights.maySome('WRITE')) {
        throw new HttpError(403, `you may not write to the topic ${topic}, which has the schemas`)
      }
      const subject = qualifySubject(name)
      await guard.check(rights, 'WRITE', subject, json)
      const { compatibility = '', version } = json
      if (verb === 'register') {
        const how = {
          client: JSON.stringify([user.principal, address]),
          normalize: false,
          force: false,
        }
        const before = await versionsOf(subject)
        const { version } = await registration.register(subject, schemaIn(json), how)
        const latest = Math.max(version, before.at(-1) ?? 0)
        return { version, latest, isNew: !before.includes(version) } satisfies Registered
      }
      if (verb === 'configure') {
        await configuration.changeSettings(subject, { compatibilityLevel: compatibility }, () => {
          const present = compatibilityOf(subject)
          if (present !== compatibility)
            requireBasis(basis, present, `the compatibility of ${subject}`)
        })
      } else if (version === undefined) await deletion.deleteSubject(subject, false)
      else await deletion.deleteVersion(subject, versionNamed(JSON.stringify(version)), false)
      return undefined
    },
  }
}
