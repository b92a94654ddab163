import type { CopyData, WholeField } from '../../record-data.ts'

// Converts between the bytes of a record and the texts of the form that produces one.

export type Part = 'key' | 'value'

/** A key or a value as the form has it. */
export interface Draft {
  readonly text: string
  /** `original` is the schema of the copied field, and `subject:NAME` the latest of a subject. */
  readonly format: 'text' | 'base64' | 'original' | `subject:${string}`
  /** The name of a Protobuf message, or an empty text for the first. */
  readonly message: string
}

/**
 * Returns a copied field as the form first shows it. A text is shown in Base64 if its input would
 * change it: that of a key has no line ends, and a text area has only one kind.
 */
export function draftOf(part: Part, field: WholeField | null): Draft {
  const { text, base64 = '', schema } = field ?? { text: '' }
  if (text !== undefined && schema !== undefined) {
    return { text, format: 'original', message: schema.messageName ?? '' }
  }
  const shown = text?.replaceAll('\r\n', '\n') ?? ''
  const isKept =
    withLineEnds(shown, field) === text && !(part === 'key' ? /[\r\n]/ : /\r/).test(shown)
  return { text: isKept ? shown : base64, format: isKept ? 'text' : 'base64', message: '' }
}

export function isUnchanged(part: Part, draft: Draft, original: WholeField | null): boolean {
  if (original === null) return draft.text === ''
  const { text, format, message } = draftOf(part, original)
  return draft.text === text && draft.format === format && draft.message === message
}

export function hasCrLf(field: WholeField | null): boolean {
  return field?.text?.includes('\r\n') === true
}

/** Returns the members of a request for a key or a value. An unchanged one keeps its bytes. */
export function membersOf(part: Part, draft: Draft, original: WholeField | null): object {
  const { text, format, message } = draft
  if (original !== null && isUnchanged(part, draft, original)) {
    return { [`${part}Base64`]: original.base64 }
  }
  if (part === 'key' && text === '') return {}
  if (format === 'base64') return { [`${part}Base64`]: text }
  if (format === 'text') return { [part]: withLineEnds(text, original) }
  const own = format === 'original' ? original?.schema : undefined
  return {
    [part]: text,
    [`${part}Schema`]: own?.subject ?? format.slice('subject:'.length),
    [`${part}SchemaId`]: own?.id,
    [`${part}Message`]: message.trim() || undefined,
  }
}

function withLineEnds(text: string, original: WholeField | null): string {
  return hasCrLf(original) ? text.replaceAll('\n', '\r\n') : text
}

/** Returns headers as lines of `name=value`, or of JSON if such a line would change one of them. */
export function headerLines(headers: CopyData['headers']): { text: string; isJson: boolean } {
  const isJson = headers.some(
    ({ name, value }) =>
      value?.text === undefined ||
      name === '' ||
      name !== name.trim() ||
      /[=\p{Cc}\u2028\u2029]/u.test(name) ||
      /^ |[\r\n\u2028\u2029]/.test(value.text),
  )
  const lines = headers.map(({ name, value }) => {
    if (!isJson) return `${name}=${value?.text}`
    const isBinary = value !== null && value.text === undefined
    return JSON.stringify(
      isBinary ? { name, valueBase64: value.base64 } : { name, value: value?.text ?? null },
    )
  })
  return { text: lines.join('\n'), isJson }
}

/** Parses a line of JSON from `headerLines`. Returns undefined if it is no header. */
export function headerIn(line: string): object | undefined {
  try {
    const header: object = JSON.parse(line)
    return /^name,value(Base64)?$/.test(Object.keys(header).sort().join()) ? header : undefined
  } catch {
    return undefined
  }
}
