import { MAX_DEPTH, type Option, type OptionValue } from './proto-file.ts'
import type { Tokenizer } from './proto-tokenizer.ts'

/** Reads `name = value`, and adds it to `options`. */
export function readOption(tokens: Tokenizer, options: Option[]): void {
  const path = readPath(tokens)
  tokens.expect('=')
  readAt(tokens, path, options)
}

export function readOptionList(tokens: Tokenizer): Option[] {
  const options: Option[] = []
  // Confluent's parser also takes a comma at the end, and protobufjs several lists.
  while (tokens.take('[')) {
    while (!tokens.take(']')) {
      readOption(tokens, options)
      if (!tokens.take(',') && tokens.token !== ']') throw tokens.unexpected('"," or "]"')
    }
  }
  return options
}

function readPath(tokens: Tokenizer): readonly string[] {
  const path: string[] = []
  do {
    if (tokens.take('(')) {
      path.push(`[${tokens.dottedName('the name of an option')}]`)
      tokens.expect(')')
    } else {
      const parts = tokens.dottedName('the name of an option').split('.', MAX_DEPTH + 2)
      path.push(...parts.filter((part) => part !== ''))
    }
  } while (tokens.token === '(' || tokens.token.startsWith('.'))
  if (path.length === 0) throw tokens.unexpected('the name of an option')
  return path
}

/** Reads the value of the field at the end of the path. */
function readAt(tokens: Tokenizer, path: readonly string[], options: Option[], depth = 0): void {
  const name = path[depth] ?? ''
  if (depth < path.length - 1) {
    const fields: Option[] = []
    tokens.nested(() => readAt(tokens, path, fields, depth + 1))
    options.push({ name, value: { kind: 'message', fields } })
  } else if (tokens.take('[')) {
    while (!tokens.take(']')) {
      options.push({ name, value: readValue(tokens) })
      tokens.take(',')
    }
  } else options.push({ name, value: readValue(tokens) })
}

function readValue(tokens: Tokenizer): OptionValue {
  if (tokens.isAtString) return { kind: 'string', bytes: tokens.string('a value') }
  if (tokens.take('{')) return tokens.nested(() => readMessage(tokens, '}'))
  if (tokens.take('<')) return tokens.nested(() => readMessage(tokens, '>'))
  const sign = tokens.take('-') ? '-' : ''
  if (sign === '') tokens.take('+')
  return { kind: 'word', text: sign + tokens.word('a value') }
}

/** Reads a message in Protobuf's text format. */
function readMessage(tokens: Tokenizer, end: string): OptionValue {
  const fields: Option[] = []
  while (!tokens.take(end)) {
    const name = readFieldName(tokens, end)
    if (!tokens.take(':')) tokens.take('=')
    readAt(tokens, [name], fields)
    if (!tokens.take(',')) tokens.take(';')
  }
  return { kind: 'message', fields }
}

/** Reads the name of a field or of an extension, or the type URL of what an `Any` holds. */
function readFieldName(tokens: Tokenizer, end: string): string {
  const close = tokens.take('[') ? ']' : tokens.take('(') ? ')' : undefined
  if (close === undefined) return tokens.word(`the name of a field or "${end}"`)
  const parts = [tokens.dottedName('the name of an extension')]
  while (tokens.take('/')) parts.push(tokens.dottedName('the name of a type'))
  tokens.expect(close)
  return `[${parts.join('/')}]`
}
