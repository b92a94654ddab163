/** Returns the environment, for config providers in files that are read after the command line. */
export function environmentVariables(): Readonly<Record<string, string | undefined>> {
  return process.env
}
