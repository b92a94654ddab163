/** Checks the text of a value against the type of its column, where the server would not. */
import { DataError } from '../../../errors.ts'
import { shown, UNSTORABLE } from '../names.ts'
import type { BaseType } from '../table.ts'
import { decimalFit, type Fit, fitInteger, floatFit, numericFit } from './fit-number.ts'
import { fitDate, intervalFit, timeFit, timestampFit } from './fit-time.ts'

const MONEY_DIGITS = 19
const NAME_BYTES = 63
/** The modifier of `varchar(n)` counts the bytes of its header too. */
const HEADER_BYTES = 4
/** The check of these types allows only certain characters, so it needs no test for NUL. */
const HAVE_A_FORM = /^(int\d|numeric|money|float\d|time|timetz|uuid)$/
/** Matches the octal escape that PostgreSQL writes for a `"char"` beyond ASCII. */
const OCTAL_BYTE = /^\\[23][0-7]{2}$/
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/

export function fitOf({ name, modifier }: BaseType): Fit {
  const checked = fitOfType(name, modifier)
  if (checked === undefined) return storable
  return HAVE_A_FORM.test(name) ? checked : (text) => checked(storable(text))
}

function fitOfType(name: string, modifier: number): Fit | undefined {
  switch (name) {
    case 'int2':
    case 'int4':
    case 'int8':
      return fitInteger
    case 'numeric':
      return numericFit(modifier)
    case 'money':
      return decimalFit(MONEY_DIGITS, modifier)
    case 'float4':
      return floatFit(32)
    case 'float8':
      return floatFit(64)
    case 'date':
      return fitDate
    case 'timestamp':
    case 'timestamptz':
      return timestampFit(modifier)
    case 'time':
    case 'timetz':
      return timeFit(modifier, name === 'timetz')
    case 'interval':
      return intervalFit(modifier)
    case 'varchar':
    case 'bpchar':
    case 'varbit':
      return lengthFit(name, modifier)
    case 'bit':
      return modifier < 0 ? undefined : bitsFit(modifier)
    case 'name':
      return bytesFit(NAME_BYTES)
    case 'char':
      return (text) => (OCTAL_BYTE.test(text) ? text : bytesFit(1)(text))
    case 'uuid':
      return fitUuid
    default:
      return undefined
  }
}

function storable(text: string): string {
  if (!UNSTORABLE.test(text)) return text
  const what = text.includes('\0') ? 'a NUL character' : 'half of a surrogate pair'
  throw new DataError(`the text has ${what}, which PostgreSQL cannot store`)
}

function lengthFit(name: string, modifier: number): Fit | undefined {
  if (modifier < 0) return undefined
  const limit = name === 'varbit' ? modifier : modifier - HEADER_BYTES
  return (text) => {
    if (text.length <= limit) return text
    let length = 0
    for (const character of text) {
      // Blanks at the end of a `character(n)` mean nothing.
      if (++length <= limit || (name === 'bpchar' && character === ' ')) continue
      throw new DataError(`the text has more than ${limit} characters`)
    }
    return text
  }
}

function bitsFit(length: number): Fit {
  return (text) => {
    if (text.length === length) return text
    throw new DataError(`${shown(text)} does not have ${length} bits`)
  }
}

function bytesFit(limit: number): Fit {
  return (text) => {
    if (Buffer.byteLength(text) <= limit) return text
    throw new DataError(`the text has more than ${limit} bytes`)
  }
}

/** Returns a UUID in its standard spelling, so that equal keys are recognized. */
function fitUuid(text: string): string {
  if (UUID.test(text)) return text
  const digits = text.toLowerCase().replace(/^\{|-|\}$/g, '')
  const uuid = digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  if (UUID.test(uuid)) return uuid
  throw new DataError(`${shown(text)} is not a UUID`)
}
