/** The one rule for what counts as a secret wherever a config, an option or a URL is shown. */

/** The text that is shown in place of a secret. */
export const HIDDEN = '[hidden]'

const SECRET_KEY =
  /pass(w|phrase|$)|pwd|secret|token|credential(?!s-source$)|user[.-]info|jaas|keyfile|authorization$|(api|private|ssl|keystore|account|access)[._-]?key$|(?<!event)\.key(\.pem)?$/i
const PARAMETER =
  /(?<=(?:password|pwd|secret|token|key|sig|signature)=)(?:'[^']*'|"[^"]*"|[^&\s]+)/gi
/** A reference such as `${env:PASSWORD}` only says where a secret is. */
const REFERENCE = /^\$\{[^{}:]+:[^{}]*\}$/
/** An option of an SQL script, as in `'key' = 'value'`. */
const SQL_OPTION = /('([\w.-]+)'\s*=\s*')((?:[^']|'')*)'/g

/**
 * True if the value of a key must not be shown. `isPassword` says that the key is declared as a
 * password, or is unknown and so may be one.
 */
export function isSecret(key: string, value: string, isPassword = false): boolean {
  if (value === '' || REFERENCE.test(value)) return false
  const isUrl = key.endsWith('url') || value.includes('://')
  if (isUrl && /[@?]/.test(value)) return true
  return isPassword || SECRET_KEY.test(key) || value.search(PARAMETER) >= 0
}

export function shownValue(key: string, value: string, isPassword = false): string {
  return isSecret(key, value, isPassword) ? HIDDEN : value
}

/** Hides the logins in URLs, and parameters such as `password=…`, in any text. */
export function withoutPasswords(text: string): string {
  return replacingPasswords(text, () => HIDDEN)
}

/** Returns the passwords among the parts that `withoutPasswords` hides. */
export function passwordsIn(text: string): string[] {
  const found: string[] = []
  replacingPasswords(text, (part, isLogin) => {
    found.push(isLogin ? part.slice(part.indexOf(':') + 1) : part)
    return ''
  })
  return found
}

export function withoutSecretOptions(sql: string): string {
  const shown = (_: string, start: string, key: string, value: string) =>
    `${start}${shownValue(key, value)}'`
  return sql.replace(SQL_OPTION, shown)
}

/**
 * Undoes `withoutSecretOptions` in an edited script, with the values of the `stored` one. `lacking`
 * is called for a hidden option unless that has exactly one value for its key.
 */
export function withSecretOptionsOf(stored: string, sql: string, lacking: (key: string) => never) {
  const options = Map.groupBy(stored.matchAll(SQL_OPTION), ([, , key]) => key)
  return sql.replace(SQL_OPTION, (option, start: string, key: string, value: string) => {
    if (value !== HIDDEN) return option
    const [only, ...others] = new Set(options.get(key)?.map(([, , , each]) => each))
    return only === undefined || others.length > 0 ? lacking(key) : `${start}${only}'`
  })
}

function replacingPasswords(text: string, replace: (part: string, isLogin: boolean) => string) {
  const lines = text.split('\n').map((line) => {
    // A password may contain any character, so the login ends only at the last `@`.
    const [start, end] = [line.indexOf('://') + 3, line.lastIndexOf('@')]
    if (start < 3 || end < start) return line
    return line.slice(0, start) + replace(line.slice(start, end), true) + line.slice(end)
  })
  return lines.join('\n').replace(PARAMETER, (part) => replace(part, false))
}
