import { RE2JS } from 're2js'

type Method = (this: never, ...args: never[]) => unknown
type Cost = (self: { length: number }, args: readonly unknown[], result: unknown) => number

const lengthOf = (value: unknown) => String(value).length
const ofReceiver: Cost = (self) => self.length
const ofResult: Cost = (_, __, result) => (result as { length: number }).length
const ofSearch: Cost = (self, [, from = 0], found) =>
  (typeof found === 'number' && found >= 0 ? found : self.length) - Number(from)
/** The parser of URLs takes the square of the length of an international host name. */
const ofUrl: Cost = (_, [url]) =>
  (/^\w+:\/\/([^\0-\x7f]*)/.exec(String(url))?.[1]?.length ?? 0) ** 2

/** What walks through a text or a list, with the steps that a call may take. */
const COSTS: readonly (readonly [owner: object, names: string, cost: Cost])[] = [
  [String.prototype, 'split trim toLowerCase toUpperCase replace replaceAll', ofReceiver],
  [String.prototype, 'slice substring repeat', ofResult],
  [String.prototype, 'indexOf includes', ofSearch],
  [Array.prototype, 'includes indexOf some every find findIndex filter map splice', ofReceiver],
  [Array.prototype, 'slice concat join', ofResult],
  [globalThis, 'RegExp BigInt', (_, [text]) => lengthOf(text)],
  [URL, 'parse canParse', ofUrl],
  [RE2JS, 'compile', (_, __, program) => 10 * (program as RE2JS).programSize()],
]

/**
 * Counts the steps that `run` spends in the methods above, which is the same on every machine.
 * Matching a regular expression is not counted: `npm run lint:regex` shows that it is linear.
 */
export function countingWork<T>(use: (stepsOf: (run: () => unknown) => number) => T): T {
  let steps = 0
  const originals = COSTS.flatMap(([owner, names, cost]) =>
    names
      .split(' ')
      .map((name) => ({ owner, name, cost, real: Reflect.get(owner, name) as Method })),
  )
  for (const { owner, name, cost, real } of originals) {
    const counted = (self: never, args: unknown[], result: unknown) => {
      steps += cost(self, args, result)
      return result as object
    }
    const proxy = new Proxy(real, {
      apply: (_, self, args) => counted(self as never, args, Reflect.apply(real, self, args)),
      construct: (_, args) => counted(real as never, args, Reflect.construct(real, args)),
    })
    Reflect.set(owner, name, proxy)
  }
  try {
    return use((run) => {
      steps = 0
      run()
      return steps
    })
  } finally {
    for (const { owner, name, real } of originals) Reflect.set(owner, name, real)
  }
}
