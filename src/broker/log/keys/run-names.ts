const NAME = /^(\d{20})-(\d{20})\.keyindex$/

export interface RunName {
  readonly name: string
  readonly from: number
  readonly to: number
}

export function runName(from: number, to: number): string {
  return `${String(from).padStart(20, '0')}-${String(to).padStart(20, '0')}.keyindex`
}

export function isRunName(name: string): boolean {
  return NAME.test(name)
}

export function runNamesIn(entries: readonly { readonly name: string }[]): RunName[] {
  return entries.flatMap(({ name }) => {
    const match = NAME.exec(name)
    return match === null ? [] : [{ name, from: Number(match[1]), to: Number(match[2]) }]
  })
}
