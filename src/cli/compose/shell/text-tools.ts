// The text tools that just-bash lacks, or of which it gets a common use wrong.

/** Returns the commands that xargs would run, or undefined if it has an unknown option. */
export function xargsCalls(args: readonly string[], input: string): string[][] | undefined {
  const options = new Map<string, string>()
  let at = 0
  for (; args[at]?.startsWith('-'); at++) {
    const [, letter = '', attached] = /^-([nLIPd])(.*)$/s.exec(args[at]!) ?? []
    if (letter !== '') options.set(letter, attached || (args[++at] ?? ''))
    else if (/^-[rt0]$/.test(args[at]!)) options.set(args[at]![1]!, '')
    else return undefined
  }
  const command = at < args.length ? args.slice(at) : ['echo']
  const separator = options.has('0') ? '\0' : options.get('d')?.replace('\\n', '\n')
  const pieces = input.split(separator ?? '\n')
  if (pieces.at(-1) === '') pieces.pop()
  const lines = pieces
    .map((piece) => (separator === undefined ? itemsIn(piece) : [piece]))
    .filter((words) => words.length > 0)
  const mark = options.get('I')
  if (mark !== undefined) {
    return lines.map((line) => command.map((word) => word.split(mark).join(line.join(' '))))
  }
  const items = options.has('L') ? lines : lines.flat().map((word) => [word])
  if (items.length === 0) return options.has('r') ? [] : [command]
  const size = Number(options.get('L') ?? options.get('n') ?? items.length)
  if (!(size >= 1)) return undefined
  return Array.from({ length: Math.ceil(items.length / size) }, (_, index) => [
    ...command,
    ...items.slice(index * size, (index + 1) * size).flat(),
  ])
}

/** Splits a line of the input of xargs at blanks, and removes quotes and backslashes. */
function itemsIn(line: string): string[] {
  const items = line.match(/(?:"[^"]*"|'[^']*'|\\.|[^ \t"'\\])+/g) ?? []
  return items.map((item) => item.replace(/"([^"]*)"|'([^']*)'|\\(.)/g, '$1$2$3'))
}

/** Decodes the input of a command, which has one character for each byte. */
export function textOf(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString()
}

/** Replaces the variables in a text, or only those in `wanted` if that is given. */
export function envsubst(
  text: string,
  variables: Readonly<Record<string, string>>,
  wanted: string | undefined,
): string {
  const names = wanted?.split(/\W+/)
  return text.replace(/\$(?:\{(\w{1,200})\}|([A-Za-z_]\w{0,200}))/g, (whole, braced, bare) => {
    const name: string = braced ?? bare
    if (names?.includes(name) === false) return whole
    return Object.hasOwn(variables, name) ? variables[name]! : ''
  })
}

/** Reads `cut -d -f`, which keeps a line without the delimiter. Returns undefined for other uses. */
export function cutFields(args: readonly string[]) {
  const options = new Map([['d', '\t']])
  const files: string[] = []
  for (let at = 0; at < args.length; at++) {
    const [, letter, attached] = /^-([df])(.*)$/s.exec(args[at]!) ?? []
    if (letter !== undefined) options.set(letter, attached || (args[++at] ?? ''))
    else if (args[at]!.startsWith('-')) return undefined
    else files.push(args[at]!)
  }
  const [delimiter = '', list] = [options.get('d'), options.get('f')]
  if (list === undefined) return undefined
  const ranges = list.split(',').map((range) => range.split('-'))
  const isWanted = (_: string, index: number) =>
    ranges.some(([from, to = from]) => index + 1 >= Number(from) && (!to || index < Number(to)))
  const cut = (line: string) =>
    line.includes(delimiter) ? line.split(delimiter).filter(isWanted).join(delimiter) : line
  const apply = (text: string) => {
    const lines = text.split('\n')
    if (lines.at(-1) === '') lines.pop()
    return lines.map((line) => `${cut(line)}\n`).join('')
  }
  return { files, apply }
}
