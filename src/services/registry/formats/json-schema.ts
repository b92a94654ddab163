import { Ajv } from 'ajv'
import { Ajv2020 } from 'ajv/dist/2020.js'
import {
  exactText,
  isObject,
  type Json,
  MAX_NESTED,
  parsedExactly,
  parsedJson,
  sorted,
  withoutLayout,
} from '../json.ts'
import { InvalidSchema, type ParsedSchema, type SchemaFormat } from './format.ts'
import { problemsReading } from './json-schema-compatibility.ts'
import { deadReference, SchemaDocument } from './json-schema-document.ts'

const DRAFT_7 = 'http://json-schema.org/draft-07/schema'
const CHECKERS = [
  [DRAFT_7, withoutSlowKeyword(new Ajv({ validateFormats: false }))],
  [
    'https://json-schema.org/draft/2020-12/schema',
    withoutSlowKeyword(new Ajv2020({ validateFormats: false })),
  ],
] as const

/** Ajv compares each value of an `enum` with all others, and a repeated one does no harm. */
function withoutSlowKeyword(checker: Ajv | Ajv2020): Ajv | Ajv2020 {
  return checker.removeKeyword('uniqueItems').addKeyword('uniqueItems')
}

/**
 * JSON Schema. Schemas of draft 7 and 2020-12 are checked against their meta-schema, those of other
 * drafts are not.
 */
export const jsonSchema: SchemaFormat = {
  parse(schema, references) {
    const json = jsonOf(schema)
    const others = new Map<string, SchemaDocument>()
    for (const each of references) {
      others.set(each.name, new SchemaDocument(jsonOf(each.schema), others))
    }
    return new JsonSchema(withoutLayout(schema), new SchemaDocument(json, others))
  },
}

class JsonSchema implements ParsedSchema {
  readonly document: SchemaDocument
  readonly text: string

  constructor(text: string, document: SchemaDocument) {
    this.text = text
    this.document = document
  }

  get normalized(): string {
    return exactText(sorted(parsedExactly(this.text) ?? null))
  }

  get missing(): string | undefined {
    return deadReference(this.document)
  }

  problemsReading(writer: ParsedSchema): readonly string[] {
    return writer instanceof JsonSchema
      ? problemsReading(this.document.whole, writer.document.whole)
      : ['TYPE_CHANGED: the earlier schema is not a JSON schema']
  }

  toJson(data: Buffer): string {
    return data.toString('utf8')
  }
}

function jsonOf(text: string): Json {
  const json = parsedJson(text)
  if (json === undefined || !(isObject(json) || typeof json === 'boolean')) {
    throw new InvalidSchema(`it is not a JSON object, or nested more than ${MAX_NESTED} deep`)
  }
  const { $schema = DRAFT_7 } = isObject(json) ? json : {}
  for (const [draft, checker] of CHECKERS) {
    // Many schemas name it with https, or without the # at the end.
    const isDraft = typeof $schema === 'string' && $schema.includes(draft.replace(/^\w+:/, ''))
    if (isDraft && checker.validate(draft, json) !== true) {
      throw new InvalidSchema(checker.errorsText(checker.errors, { dataVar: '#' }))
    }
  }
  return json
}
