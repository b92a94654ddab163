// Keeps the brokers of tests, suites and benchmarks out of the list that `ottla status` shows to the
// developer. They all share this one, so a test of `ottla stop --all` needs yet another.
import { fileURLToPath } from 'node:url'

/** For processes that do not inherit the environment. */
export const INSTANCE_LIST = {
  OTTLA_STATE_DIR: fileURLToPath(new URL('../node_modules/.cache/ottla-state', import.meta.url)),
}

Object.assign(process.env, INSTANCE_LIST)
