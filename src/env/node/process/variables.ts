/** Returns the environment, for config providers in files that are read after the command line. */
export function environmentVariables(): Readonly<Record<string, string | undefined>> {
  return process.env
}

/**
 * Returns the variables for a child process or thread that exchanges messages with this one. With
 * the variable of `node --watch`, Node would report the child's modules in messages of its own.
 */
export function variablesOfChild(
  given = environmentVariables(),
): Record<string, string | undefined> {
  const { WATCH_REPORT_DEPENDENCIES: _, ...others } = given
  return others
}
