// The records of the schemas topic, in the format of Confluent's registry. Compaction compares keys
// as bytes, so the order of their fields matters.

import { isObject, type Json, type JsonObject } from '../../base/json/json.ts'
import type { KeyAndValue } from '../state/state-topic.ts'
import { metadataIn, ruleSetIn } from './contract.ts'
import { type Reference, SCHEMA_TYPES } from './formats/format.ts'
import { understood } from './registry-error.ts'
import { guidOf, type StoredSchema } from './schema.ts'
import type { Mode, Settings } from './settings.ts'
import { contextName, contextOf, DEFAULT_CONTEXT } from './subjects.ts'

export function schemaRecord(stored: StoredSchema): KeyAndValue {
  const { subject, version, id, schemaType, references, metadata, ruleSet, schema, deleted } =
    stored
  const value = {
    subject,
    version,
    id,
    ...(schemaType === 'AVRO' ? {} : { schemaType }),
    ...(references.length === 0 ? {} : { references }),
    metadata,
    ruleSet,
    schema,
    deleted,
  }
  return { key: schemaKey(stored), value: JSON.stringify(value) }
}

export function schemaTombstone(stored: StoredSchema): KeyAndValue {
  return { key: schemaKey(stored), value: null }
}

/** Returns the record that soft-deletes all versions of a subject up to this one. */
export function deleteSubjectRecord(subject: string, version: number): KeyAndValue {
  return { key: subjectKey('DELETE_SUBJECT', subject), value: JSON.stringify({ subject, version }) }
}

export function settingsRecord(scope: string, settings: Settings | undefined): KeyAndValue {
  const value = settings === undefined ? null : JSON.stringify(settings)
  return { key: subjectKey('CONFIG', scope), value }
}

export function modeRecord(scope: string, mode: Mode | undefined): KeyAndValue {
  const value = mode === undefined ? null : JSON.stringify({ mode })
  return { key: subjectKey('MODE', scope), value }
}

export function contextRecord(context: string, exists: boolean): KeyAndValue {
  const fields = { tenant: 'default', context: contextName(context) }
  const key = JSON.stringify({ keytype: 'CONTEXT', ...fields, magic: 0 })
  return { key, value: exists ? JSON.stringify(fields) : null }
}

/** Reserves the id of a permanently deleted version. Other registries skip records of this type. */
export function deletedIdRecord({ subject, id, guid }: StoredSchema): KeyAndValue {
  const context = contextName(contextOf(subject))
  const key = JSON.stringify({ keytype: 'NOOP', magic: 0, context, deletedId: id })
  return { key, value: JSON.stringify({ guid }) }
}

export function highestIdRecord(id: number): KeyAndValue {
  const key = JSON.stringify({ keytype: 'NOOP', magic: 0, highestId: true })
  return { key, value: JSON.stringify({ id }) }
}

/** Orders records of equal time: a context comes before its schemas, and a deletion after them. */
export function rankOfKey(key: string): number {
  if (key.includes('"keytype":"CONTEXT"')) return -1
  return key.includes('"keytype":"DELETE_SUBJECT"') ? 1 : 0
}

/** Undefined if these are not the fields of a version. */
export function versionIn(
  subject: string,
  version: number,
  fields: JsonObject,
): StoredSchema | undefined {
  const { id, schema } = fields
  if (typeof id !== 'number' || typeof schema !== 'string') return undefined
  if (!Number.isInteger(version)) return undefined
  const content = {
    schema,
    references: referencesIn(fields['references']) ?? [],
    metadata: understood(() => metadataIn(fields['metadata'])),
    ruleSet: understood(() => ruleSetIn(fields['ruleSet'])),
  }
  return {
    subject,
    version,
    id,
    guid: guidOf(content),
    schemaType: oneOf(SCHEMA_TYPES, fields['schemaType']) ?? 'AVRO',
    ...content,
    deleted: fields['deleted'] === true,
  }
}

/** Undefined if the value is not a list of references. */
export function referencesIn(value: Json | undefined): readonly Reference[] | undefined {
  if (value === undefined || value === null) return []
  if (!Array.isArray(value)) return undefined
  const references: Reference[] = []
  for (const each of value) {
    if (!isObject(each)) return undefined
    const { name, subject, version } = each
    if (typeof name !== 'string' || typeof subject !== 'string') return undefined
    if (typeof version !== 'number' || version !== (version | 0)) return undefined
    references.push({ name, subject, version })
  }
  return references
}

/** Undefined if the value is none of these names, whatever its case. */
export function oneOf<Name extends string>(
  names: readonly Name[],
  value: Json | undefined,
): Name | undefined {
  return typeof value === 'string' ? names.find((name) => name === value.toUpperCase()) : undefined
}

function schemaKey({ subject, version }: StoredSchema): string {
  return JSON.stringify({ keytype: 'SCHEMA', subject, version, magic: 1 })
}

function subjectKey(keytype: 'CONFIG' | 'MODE' | 'DELETE_SUBJECT', scope: string): string {
  return JSON.stringify({ keytype, subject: scope === DEFAULT_CONTEXT ? null : scope, magic: 0 })
}
