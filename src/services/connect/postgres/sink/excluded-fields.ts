import { keepNewest } from '../../../../base/keep-newest.ts'
import { isMisspelling } from '../../../../base/nearest.ts'
import { ConnectError } from '../../errors.ts'
import { shortenText } from '../../plugins/values.ts'

export type CheckExcluded = (topic: string, fields: readonly { readonly name: string }[]) => void

const MAX_CACHED_NAMES = 10_000
/** PostgreSQL's names are far shorter, so a longer field gets no column. */
const MAX_NAME_LENGTH = 1_000

/**
 * Returns a function that throws if a record lacks a field of `field.exclude.list`, and has one of
 * almost that name, which would be written.
 */
export function checkingExcluded(excluded: ReadonlySet<string>): CheckExcluded {
  const entries = [...excluded].map((text) => ({ text, field: text.slice(text.indexOf(':') + 1) }))
  const alike = new Map<string, typeof entries>()
  return (topic, fields) => {
    if (entries.length === 0) return
    for (const { name } of fields) {
      if (name.length > MAX_NAME_LENGTH || excluded.has(name)) continue
      const near = alike.getOrInsertComputed(name, () =>
        entries.filter(({ field }) => isMisspelling(field, name)),
      )
      for (const { text, field } of near) {
        if (text !== field && text !== `${topic}:${field}`) continue
        if (excluded.has(`${topic}:${name}`) || fields.some((it) => it.name === field)) continue
        throw new ConnectError(
          `${text} in field.exclude.list matches no field of the topic ${topic}. Did you mean ` +
            `${shortenText(name)}? If it is for another topic, write TOPIC:${field}.`,
        )
      }
    }
    keepNewest(alike, MAX_CACHED_NAMES)
  }
}
