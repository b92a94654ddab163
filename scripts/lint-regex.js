// Checks with recheck that every regular expression in src/ matches in linear time.
import { readdirSync, readFileSync } from 'node:fs'
import { check } from 'recheck'
import { regexUses } from './regex-uses.ts'

const OWN_COMMAND = "the user's own pattern in the user's own command, which may have lookaround"
const OF_THE_OPERATOR = "the operator's pattern, which no request can set"
const IN_CONNECTOR = "a pattern that RE2 does not run; it is matched in the connector's own process"
const ONLY_COUNTS = "only counts of digits are filled in, from a column's type"

/** The files that build expressions as they run: how many, and why RE2 is not used. */
const BUILT_AT_RUN_TIME = {
  'src/cli/tools/kafka/topic-filter.ts': [1, OWN_COMMAND],
  'src/cli/tools/ottla/consume.ts': [1, OWN_COMMAND],
  'src/config/config-providers.ts': [1, OF_THE_OPERATOR],
  'src/security/principal-mapping.ts': [2, OF_THE_OPERATOR],
  'src/embed/remote/tagged-json.ts': [1, 'the rule of a fault, as in admin-routes.ts'],
  'src/embed/admin/admin-routes.ts': [
    1,
    'the rule of a fault, from a test that can stop the broker too',
  ],
  'src/services/connect/postgres/sink/values/fit-number.ts': [1, ONLY_COUNTS],
  'src/services/connect/postgres/sink/values/fit-time.ts': [2, ONLY_COUNTS],
  'src/services/connect/postgres/source/patterns.ts': [2, IN_CONNECTOR],
  'src/services/connect/validation/topic-pattern.ts': [2, IN_CONNECTOR],
  'src/services/connect/runtime/limits/redact.ts': [1, "the operator's secrets, as plain text"],
}

/** No limit is one of time, so that a busy machine gets the same result. */
const PARAMETERS = {
  timeout: null,
  attackTimeout: null,
  incubationTimeout: null,
  seedingTimeout: null,
  recallTimeout: -1,
  attackLimit: 100_000_000,
  randomSeed: 0,
}

// recheck prefers its build for Java, which takes several times as long as the native one.
if (process.arch === 'x64' || process.platform === 'darwin')
  process.env.RECHECK_BACKEND ??= 'native'

async function problemOf({ source, flags }) {
  const { status, complexity, attack, error } = await check(source, flags, PARAMETERS)
  if (status === 'safe') return undefined
  return status === 'vulnerable'
    ? `is ${complexity.summary} for ${attack.pattern}`
    : `cannot be analysed: ${error.message ?? error.kind}`
}

for (const source of ['x+$', 'x+(?=y)']) {
  if (!(await problemOf({ source, flags: '' }))?.includes('polynomial')) {
    throw new Error(`recheck does not find that /${source}/ is quadratic`)
  }
}

const paths = readdirSync('src', { recursive: true })
  .map((path) => `src/${path.replaceAll('\\', '/')}`)
  .filter((path) => /(?<!\.d)\.(tsx?|[cm]?js)$/.test(path))
const results = new Map()
let failures = 0
for (const path of new Set([...paths, ...Object.keys(BUILT_AT_RUN_TIME)])) {
  const uses = regexUses(path, readFileSync(path, 'utf8'))
  const fail = (text) => {
    console.error(`${path}${text}`)
    failures++
  }
  const built = uses.filter(({ pattern }) => pattern === undefined)
  const [listed = 0] = BUILT_AT_RUN_TIME[path] ?? []
  if (built.length !== listed) {
    fail(` builds ${built.length} expressions as it runs, and lint-regex.js lists ${listed}`)
    for (const { line, code } of built) console.error(`  line ${line}: ${code}`)
  }
  for (const { line, pattern } of uses.filter((use) => !built.includes(use))) {
    const text = `/${pattern.source}/${pattern.flags}`
    if (!results.has(text)) results.set(text, await problemOf(pattern))
    if (results.get(text) !== undefined) fail(`:${line}: ${text} ${results.get(text)}`)
  }
}
console.log(`${results.size} regular expressions, ${failures} problems`)
process.exitCode = failures === 0 ? 0 : 1
