/** The kinds of findings of `--check`, by the names that `--check-allow` takes. */
export const CHECK_KINDS = ['no-client'] as const

export type CheckKind = (typeof CHECK_KINDS)[number]
