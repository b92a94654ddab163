import { expect, it } from 'vitest'
import { hiddenColumnsOf } from '../../../../../src/services/connect/runtime/worker/hidden-columns.ts'

const step = (name, config = {}) => ({ alias: name, className: `a.b.${name}`, config })
const UNWRAP = step('ExtractNewRecordState')
const MASK = step('MaskField$Value', { fields: 'email, ssn' })

it.each([
  [
    [UNWRAP, MASK],
    ['email', 'ssn'],
  ],
  [
    [UNWRAP, step('RegexRouter'), step('Cast$Value'), MASK],
    ['email', 'ssn'],
  ],
  [[UNWRAP, step('ReplaceField$Value', { exclude: 'ssn,__deleted' })], ['ssn']],
  [[MASK], []],
  [[UNWRAP, step('ReplaceField$Value', { renames: 'mail:email' }), MASK], []],
  [[UNWRAP, step('InsertField$Value'), MASK], []],
  [[step('ExtractNewRecordState', { 'add.fields': 'op' }), MASK], []],
])('names only the hidden fields that must be columns: %#', (transforms, columns) => {
  expect(hiddenColumnsOf({ transforms })).toEqual(columns)
})
