import { errorText } from '../../../base/error-text.ts'
import { findPeerPackages } from '../../../base/packages.ts'

/** The package `@duckdb/node-api`. Other files import only its types, so it is never bundled. */
export type DuckDb = typeof import('@duckdb/node-api')

/** The latest version in `peerDependencies` of package.json. */
const DUCKDB_VERSION = '2.0.1-r.2'
export const INSTALL_LINE = `npm install @duckdb/node-api@${DUCKDB_VERSION}`
/** The syntax tree and the errors of DuckDB change between its minor versions. */
const FITTING = /^2\.0\./

/** DuckDB is not installed, or cannot be used. The message says what to do. */
export class DuckDbUnavailable extends Error {
  override readonly name = 'DuckDbUnavailable'
}

let loaded: DuckDb | undefined

/** Loads DuckDB on first use. Throws `DuckDbUnavailable`. */
export function loadDuckDb(): DuckDb {
  if (loaded !== undefined) return loaded
  const found = findDuckDb()
  if (typeof found === 'string') throw new DuckDbUnavailable(found)
  try {
    // `findDuckDb` has checked the version, so the package has this type.
    loaded = found.load() as DuckDb
    return loaded
  } catch (cause) {
    const [reason] = errorText(cause).split('\n')
    const advice = `Install it on this machine, with its optional dependencies:\n  ${INSTALL_LINE}`
    throw new DuckDbUnavailable(`DuckDB cannot be loaded (${reason}). ${advice}`, { cause })
  }
}

/** Returns what to do if no fitting DuckDB is installed. Does not load it. */
export function duckDbProblem(): string | undefined {
  const found = findDuckDb()
  return typeof found === 'string' ? found : undefined
}

function findDuckDb() {
  const all = findPeerPackages('@duckdb/node-api')
  const [first] = all
  if (first === undefined) {
    return `SQL needs DuckDB, which is not installed. This installs it:\n  ${INSTALL_LINE}`
  }
  return (
    all.find(({ version }) => FITTING.test(version)) ??
    `SQL needs DuckDB 2.0, but @duckdb/node-api ${first.version} is installed. This replaces it:\n  ${INSTALL_LINE}`
  )
}
