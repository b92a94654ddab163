import {
  type ExactJson,
  exactText,
  isExactObject,
  parseExactJson,
  sortKeys,
} from '../../../base/json/exact-json.ts'
import { withoutLayout } from '../../../base/json/json.ts'
import {
  InvalidSchema,
  type JsonForm,
  type ParsedSchema,
  type RecordType,
  type SchemaFormat,
} from './format.ts'
import { problemsReading } from './json-schema-compatibility.ts'
import type { Schema } from './json-schema-constraints.ts'
import { ANY_DRAFT, Documents, declaredDraft } from './json-schema-document.ts'
import { JsonEncoder } from './json-schema-encoding.ts'
import { type ParsedDocuments, parseDocuments } from './json-schema-parser.ts'
import { jsonSchemaSample } from './json-schema-sample.ts'
import type { SchemaMismatch, StepCounter } from './mismatch.ts'

/** The address of whichever draft is the newest. Confluent's registry takes it for draft 4. */
const NEWEST_DRAFT = /^https?:\/\/json-schema\.org\/schema#?$/

/** JSON Schema, drafts 4, 6, 7, 2019-09 and 2020-12. */
export const jsonSchema: SchemaFormat = {
  parse(schema, references, { isLenient = false } = {}) {
    const json = jsonOf(schema, 'it')
    const others = new Map(
      references.map(({ name, schema: text }) => [name, jsonOf(text, `the reference ${name}`)]),
    )
    return new JsonSchema(withoutLayout(schema), json, others, isLenient)
  },
}

class JsonSchema implements ParsedSchema {
  readonly text: string
  readonly #json: ExactJson
  readonly #others: ReadonlyMap<string, ExactJson>
  readonly #parsed: ParsedDocuments
  readonly #namesDraft: boolean
  readonly #hasUnknownDialect: boolean
  #inAnyDraft: Schema | undefined
  #encoder: JsonEncoder | undefined

  constructor(
    text: string,
    json: ExactJson,
    others: ReadonlyMap<string, ExactJson>,
    isLenient: boolean,
  ) {
    this.text = text
    this.#json = json
    this.#others = others
    const { $schema } = isExactObject(json) ? json : {}
    const declared = declaredDraft(json)
    const isNewest = typeof $schema === 'string' && NEWEST_DRAFT.test($schema)
    this.#namesDraft = declared !== undefined
    this.#hasUnknownDialect = $schema !== undefined && !this.#namesDraft && !isNewest
    const documents = new Documents(json, others, declared ?? (isNewest ? 4 : 7))
    this.#parsed = parseDocuments(documents, { isLenient, hasUnknownDialect: false })
  }

  get normalized(): string {
    return exactText(sortKeys(this.#json))
  }

  get missing(): string | undefined {
    return this.#parsed.missing
  }

  /**
   * Checks compatibility. Without a known draft, Confluent's registry assumes draft 7, and other
   * validators obey every keyword. A change between such schemas must be compatible for both.
   */
  problemsReading(writer: ParsedSchema): readonly string[] {
    if (!(writer instanceof JsonSchema))
      return ['TYPE_CHANGED: the earlier schema is not a JSON schema']
    const problems = problemsReading(this.#parsed.schema, writer.#parsed.schema)
    const isOpen =
      !this.#namesDraft && !writer.#namesDraft && (this.#dependsOnDraft || writer.#dependsOnDraft)
    return problems.length === 0 && isOpen
      ? problemsReading(this.#withAllKeywords(), writer.#withAllKeywords())
      : problems
  }

  toJson(data: Buffer): string {
    return data.toString('utf8')
  }

  fromJson(json: string, _messageName?: string, form?: JsonForm): Buffer {
    this.#encoder ??= new JsonEncoder(this.#parsed.schema)
    return this.#encoder.encode(json, form)
  }

  sample(): string {
    return jsonSchemaSample(this.#parsed.schema)
  }

  mismatchOf(data: Buffer, counter: StepCounter): SchemaMismatch | undefined {
    this.#encoder ??= new JsonEncoder(this.#parsed.schema)
    return this.#encoder.mismatchOf(data, counter)
  }

  recordTypes(): readonly RecordType[] {
    const name = this.recordNameOf()
    return name === undefined ? [] : [{ name, messageIndexes: undefined }]
  }

  recordNameOf(): string | undefined {
    const { title } = isExactObject(this.#json) ? this.#json : {}
    return typeof title === 'string' ? title : undefined
  }

  get #dependsOnDraft(): boolean {
    return this.#parsed.dependsOnDraft || this.#hasUnknownDialect
  }

  #withAllKeywords(): Schema {
    const options = { isLenient: true, hasUnknownDialect: this.#hasUnknownDialect }
    this.#inAnyDraft ??= parseDocuments(
      new Documents(this.#json, this.#others, ANY_DRAFT),
      options,
    ).schema
    return this.#inAnyDraft
  }
}

function jsonOf(text: string, what: string): ExactJson {
  try {
    const json = parseExactJson(text)
    if (isExactObject(json) || typeof json === 'boolean') return json
  } catch (error) {
    throw error instanceof SyntaxError ? new InvalidSchema(`${what} is ${error.message}`) : error
  }
  throw new InvalidSchema(`${what} is not a JSON object`)
}
