import type { JsonObject } from '../../base/json/json.ts'
import { oneOf, referencesIn } from '../schemas/schema-records.ts'
import { MODES } from '../schemas/settings.ts'
import type { StoredSchemas } from '../schemas/stored-schemas.ts'
import { forbidden, type SubjectRights, type SubjectUse } from '../schemas/subject-rights.ts'
import { contextOf, qualifySubject } from '../schemas/subjects.ts'
import type { StateTopic } from '../state/state-topic.ts'

/** Checks a request about a subject, also for the other subjects that it would reach. */
export class SubjectGuard {
  readonly #log: StateTopic
  readonly #stored: StoredSchemas

  constructor(log: StateTopic, stored: StoredSchemas) {
    this.#log = log
    this.#stored = stored
  }

  /** Rejects with `RegistryError`. */
  async check(
    rights: SubjectRights,
    use: SubjectUse,
    name: string,
    body: JsonObject,
  ): Promise<void> {
    if (rights.mayAll(use)) return
    rights.require(use, name)
    await this.#log.catchUp()
    const subject = this.#stored.aliased(name)
    rights.require(use, subject)
    const { alias, mode, references } = body
    // Whoever could point an alias elsewhere could do so between this check and a change.
    if (typeof alias === 'string' && alias !== '') {
      const target = qualifySubject(alias, contextOf(name))
      rights.require('READ', target)
      rights.require('WRITE', target)
    }
    if (oneOf(MODES, mode) === 'IMPORT') {
      throw forbidden('The mode IMPORT needs WRITE on all subjects, since they share their ids')
    }
    for (const each of referencesIn(references) ?? []) {
      rights.require('READ', this.#stored.referencedSubject(subject, each.subject))
    }
  }
}
