import { describe, expect, it } from 'vitest'
import type { ConnectRecord } from '../../../../../src/services/connect/data/record.ts'
import type { Schema } from '../../../../../src/services/connect/data/schema.ts'
import { asJson, TEXT } from '../../../../../src/services/connect/transforms/structs.ts'
import { struct } from '../all-types.ts'
import { transformOf } from '../open-plugins.ts'
import { CHANGES } from './change-events.ts'
import { recordOf } from './examples.ts'

const contacts: Schema = { type: 'array', isOptional: false, items: struct({ phone: TEXT }) }
const ROW = recordOf({
  schema: struct({ email: TEXT, Ssn: TEXT, game: TEXT, 'card.number': TEXT, contacts }),
  value: ['a', 'b', 'c', 'd', [['e']]],
})

const withAndWithoutSchema = (record: ConnectRecord): ConnectRecord[] => [
  record,
  { ...record, value: { schema: null, value: asJson(record.value) } },
]

describe.each([
  ['MaskField$Value', 'fields'],
  ['ReplaceField$Value', 'exclude'],
])('%s', (type, key) => {
  it.each([
    ['state', CHANGES.create, 'Put ExtractNewRecordState before it, and name the column state,'],
    ['after.stat', CHANGES.delete, 'name the column state,'],
    ['other', CHANGES.create, 'in a change event'],
    ['emial', ROW, 'Name the field email.'],
    ['emails', ROW, 'Name the field email.'],
    ['ssn', ROW, 'Name the field Ssn.'],
    ['number', ROW, 'Name the field card.number.'],
    ['phone', ROW, 'the field contacts.phone'],
  ])('fails the task at each record that would show %s', (name, record, words) => {
    const transform = transformOf(type, { [key]: name })
    const error = { name: 'ConnectError', message: expect.stringContaining(words) }
    for (const each of [record, ...withAndWithoutSchema(record)]) {
      expect(() => transform(each)).toThrow(expect.objectContaining(error))
    }
  })

  it.each([
    ['name', ROW],
    ['email2', ROW],
    ['email,e_mail', ROW],
    ['op', CHANGES.create],
  ])('passes a record that shows nothing of %s', (names, record) => {
    const transform = transformOf(type, { [key]: names })
    for (const each of withAndWithoutSchema(record)) expect(transform(each)).toBeDefined()
  })
})
