import { useState } from 'preact/hooks'
import type { SampleData, SubjectData } from '../../data.ts'
import type { WholeField } from '../../record-data.ts'
import { Choice, type Options, Text } from '../inputs.tsx'
import { jsonParts } from '../json-parts.ts'
import { request } from '../loading.ts'
import { noSample, samplePath } from '../schema/sample.tsx'
import { type Draft, draftOf, hasCrLf, isUnchanged, membersOf, type Part } from './draft.ts'

const LABELS = { key: 'Key', value: 'Value' } as const

type Version = Pick<SubjectData, 'subject' | 'version'>

interface PartOptions {
  readonly topic: string
  readonly subjects: readonly SubjectData[]
  /** The field of the record that is copied, or null. */
  readonly original: WholeField | null
}

/**
 * The state and the inputs for the key or the value of a new record. Unless it is a copy, its
 * format is at first the subject that the topic's serializers would use.
 */
export function usePart(part: Part, { topic, subjects, original }: PartOptions) {
  const [changes, setChanges] = useState<Partial<Draft>>({})
  const [problem, setProblem] = useState<string>()
  const change = (more: Partial<Draft>) => {
    setProblem(undefined)
    setChanges((before) => ({ ...before, ...more }))
  }
  const subjectOf = (format: string) =>
    subjects.find((each) => `subject:${each.subject}` === format)
  const usual = `subject:${topic}-${part}` as const
  const first = draftOf(part, original)
  const format = changes.format ?? (original === null && subjectOf(usual) ? usual : first.format)
  const schema = format === 'original' ? original?.schema : subjectOf(format)
  const isProtobuf = schema?.schemaType === 'PROTOBUF'
  const message = isProtobuf ? (changes.message ?? first.message) : ''
  const draft: Draft = { text: changes.text ?? first.text, format, message }
  const insertSample = async (from: Version) => {
    const sample = await request<SampleData>(samplePath(from, message.trim()))
    if (sample.json === undefined) return setProblem(noSample(sample))
    const lines = jsonParts(sample.json).map(({ text }) => text)
    change({ text: part === 'key' ? sample.json : lines.join('') })
  }
  // The select has no other values than the formats of a draft.
  const choose = (chosen: string) => change({ format: chosen as Draft['format'] })
  const isSame = isUnchanged(part, draft, original)
  return {
    isSame,
    members: () => membersOf(part, draft, original),
    text: {
      label: LABELS[part],
      state: [draft.text, (text: string) => change({ text })] as const,
      hint: hintOf(draft, schema, original),
    },
    warning: !isSame && original?.schema?.isExact === false && format !== 'base64' && (
      <p class="warning">
        The JSON does not give the bytes of the original {part}, so the copy may differ in more than
        your change, such as the branch of a union or a field that the schema lacks.
      </p>
    ),
    format: (
      <div>
        <Choice
          label={`${LABELS[part]} format`}
          state={[format, choose]}
          options={formatsOf(subjects, original)}
        />
        {isProtobuf && (
          <Text
            label={`${LABELS[part]} message`}
            state={[message, (name) => change({ message: name })]}
            placeholder="the first"
          />
        )}
        {schema && (
          <div class="entry">
            <button
              type="button"
              onClick={() =>
                insertSample(schema).catch((error: Error) => setProblem(error.message))
              }
            >
              {draft.text === '' ? 'Insert' : 'Replace with'} a sample {part}
            </button>
            <small role="status">{problem}</small>
          </div>
        )}
      </div>
    ),
  }
}

function formatsOf(subjects: readonly SubjectData[], original: WholeField | null): Options {
  const id = original?.schema?.id
  return [
    ['text', 'text'],
    ['base64', 'bytes in Base64'],
    ...(id === undefined ? [] : [['original', `schema ${id}, as the original`] as const]),
    ...subjects.map(({ subject }) => [`subject:${subject}`, subject] as const),
  ]
}

function hintOf({ format }: Draft, schema: Version | undefined, original: WholeField | null) {
  if (schema) return `As JSON, for version ${schema.version} of ${schema.subject}`
  if (format === 'base64') return 'In Base64'
  return hasCrLf(original) ? 'Lines end in CR LF, as in the original' : undefined
}
