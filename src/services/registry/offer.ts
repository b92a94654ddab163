import { HttpError } from '../../http/http-error.ts'
import type { Offers } from '../offers.ts'
import { SubjectRights } from '../schemas/subject-rights.ts'
import { qualifySubject } from '../schemas/subjects.ts'
import { schemaIn, versionNamed } from './http-fields.ts'
import type { Registry } from './registry.ts'

/** Lets the console change schemas. Deletions are soft, so that records can still be decoded. */
export function registryOffer(
  { registration, configuration, deletion, guard }: Registry,
  topic: string,
  host: string,
): NonNullable<Offers['registry']> {
  return {
    host,
    compatibilityOf: (subject) => configuration.settingsFor(subject).compatibilityLevel,
    async change(verb, { user, address, name, json }) {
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
        await registration.register(subject, schemaIn(json), how)
      } else if (verb === 'configure') {
        await configuration.changeSettings(subject, { compatibilityLevel: compatibility })
      } else if (version === undefined) await deletion.deleteSubject(subject, false)
      else await deletion.deleteVersion(subject, versionNamed(JSON.stringify(version)), false)
    },
  }
}
