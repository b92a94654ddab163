import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { generateProto } from './generate-proto.ts'
import {
  type DefinitionFile,
  type ErrorDefinition,
  parseDefinition,
  readDefinitions,
} from './generator/definitions.ts'
import {
  apiKeysFile,
  clientCodecsFile,
  errorsFile,
  indexFile,
  messageFile,
  serverCodecsFile,
} from './generator/files.ts'

// Generates protocol/generated/ from the definitions. Writes nothing if neither the definitions nor
// the generator has changed.

const home = dirname(fileURLToPath(import.meta.url))
const target = join(home, 'generated')
const stamp = join(target, 'inputs.sha256')

function inputsHash(): string {
  const hash = createHash('sha256')
  for (const folder of ['messages', 'stored', 'generator']) {
    for (const name of readdirSync(join(home, folder)).sort()) {
      hash.update(name).update(readFileSync(join(home, folder, name)))
    }
  }
  for (const name of ['errors.json', 'generate.ts']) hash.update(readFileSync(join(home, name)))
  return hash.digest('hex')
}

function generate(): Map<string, string> {
  const files = new Map<string, string>()
  const definitions: DefinitionFile[] = []
  for (const folder of ['messages', 'stored']) {
    definitions.push(...readDefinitions(join(home, folder)).map(parseDefinition))
  }
  for (const definition of definitions) {
    files.set(`messages/${definition.fileName}.ts`, messageFile(definition))
  }
  const apis = definitions
    .flatMap(({ api }) => api ?? [])
    .sort((left, right) => left.apiKey - right.apiKey)
  const errors = JSON.parse(readFileSync(join(home, 'errors.json'), 'utf8')) as ErrorDefinition[]
  files.set('errors.ts', errorsFile(errors))
  files.set('api-keys.ts', apiKeysFile(apis))
  files.set('server-codecs.ts', serverCodecsFile(apis))
  files.set('client-codecs.ts', clientCodecsFile(apis))
  files.set('index.ts', indexFile(definitions))
  return files
}

/** Replaces a file atomically, since another process may be reading it. */
function replaceFile(path: string, content: string): void {
  if (existsSync(path) && readFileSync(path, 'utf8') === content) return
  const temporary = `${path}.${process.pid}`
  writeFileSync(temporary, content)
  renameSync(temporary, path)
}

const hash = inputsHash()
if (!existsSync(stamp) || readFileSync(stamp, 'utf8') !== hash) {
  const files = generate()
  const messages = join(target, 'messages')
  mkdirSync(messages, { recursive: true })
  for (const [name, content] of files) replaceFile(join(target, name), content)
  for (const name of readdirSync(messages)) {
    if (name.endsWith('.ts') && !files.has(`messages/${name}`)) rmSync(join(messages, name))
  }
  replaceFile(stamp, hash)
}
for (const name of ['metadata', 'control', 'otlp']) generateProto(name)
