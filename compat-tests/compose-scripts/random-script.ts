// Makes up scripts that mix the forms of control flow, so that each meets the others.
import * as fc from 'fast-check'

const PRELUDE = `n=0 v=a list=(x "y" z)
make() { kafka-topics --create --topic "$1" --partitions "\${2:-1}"; }
run() { "$@"; }
fails() { false; make "after-false-$n"; return 3; }
`
const word = fc.constantFrom(
  ...['a', '$v', '"$v$n"', `\${v^^}`, `"\${list[n % 3]}"`, `t\${#list[@]}`, '$((n * 2 + 1))'],
  ...['"$(echo "$v" | tr a-c x-z)"', `\${u:-d}`, `\${v%?}q`, '`echo b`', `"s$?"`, `"\${LIST%%:*}"`],
)
const test = fc.oneof(
  fc.constantFrom('true', 'false', 'fails', '(( n % 2 ))', '[ $n -gt 1 ]', '[ -z "$EMPTY" ]'),
  word.map((it) => `[[ ${it} == a* ]]`),
  word.map((it) => `kafka-topics --list | grep -qx ${it}`),
  word.map((it) => `make ${it}`),
)
/** Ottla cannot know these results, so it is right only if they decide nothing. */
const unknown = fc.constantFrom('curl -s up', 'wget -q down', '[ "$(expr 1 + 1)" = 2 ]')
const doubtful = fc
  .tuple(
    unknown,
    fc.constantFrom('&&', '||'),
    fc.constantFrom(
      'v=u',
      'n=7',
      'other=1',
      'echo waiting',
      'exit 0',
      'set -e',
      'list+=(u)',
      'true',
    ),
  )
  .map((parts) => `{ ${parts.join(' ')}; } || true`)
const plain = fc.oneof(
  { arbitrary: test, weight: 3 },
  fc.oneof(doubtful, test, test),
  fc.constantFrom('n=$((n + 1))', 'list+=("w$n")', 'set -e', 'set +e', 'set -o pipefail'),
  word.map((it) => `v=${it}`),
  word.map((it) => `run make ${it}-$n $((n + 2))`),
  word.map((it) => `said=$(make ${it}-in 2)`),
  word.map((it) => `eval make ${it}-e`),
  word.map((it) => `echo ${it} | xargs -n 1 kafka-topics --create --topic`),
)
const { block } = fc.letrec<{ block: string; command: string }>((tie) => {
  const inner = tie('block')
  const forms = (...all: ((test: string, one: string, other: string) => string)[]) =>
    fc.tuple(fc.constantFrom(...all), test, inner, inner).map(([form, ...parts]) => form(...parts))
  const compound = forms(
    (is, one, other) => `if ${is}; then\n${one}\nelse\n${other}\nfi`,
    (is, one) => `if ! ${is}; then\n${one}\nfi`,
    (is, one) => `${is} && {\n${one}\n}`,
    (is, one, other) => `{\n${one}\n} && ${is} || {\n${other}\n}`,
    (is, one) => `for v in "\${list[@]:0:2}"; do\n${is} || continue\n${one}\ndone`,
    (is, one) => `for v in p q; do\n${one}\n${is} && break\ndone`,
    (_, one) => `printf 'k\\nl\\n' | while read -r v; do\n${one}\ndone`,
    (_, one) => `while read -r v; do\n${one}\ndone <<END\nh$n\ni\nEND`,
    (_, one, other) => `case $v in\na | x)\n${one}\n;;\n*)\n${other}\n;;\nesac`,
    (_, one) =>
      `for ((i${one.length} = 0; i${one.length} < 2; i${one.length}++)); do\n${one}\ndone`,
    (_, one) => `for try in 1 2; do\ncurl -s up && break\nsleep 1\ndone\n${one}`,
    (_, one) => `(\n${one}\n)`,
    (is, one) => `f${one.length}() {\nlocal v=m\n${is} || return\n${one}\n}\nf${one.length}`,
  )
  return {
    command: fc.oneof({ maxDepth: 2, depthIdentifier: 'script' }, plain, plain, compound),
    block: fc.array(tie('command'), { minLength: 1, maxLength: 3 }).map((it) => it.join('\n')),
  }
})

export async function randomScripts(seed: number, count: number): Promise<string[]> {
  const script = fc.tuple(fc.constantFrom('', 'set -e', 'set -euo pipefail'), block, block)
  const samples = await fc.sample(script, { seed, numRuns: count })
  return samples.map((parts) => {
    const text = parts.join('\n')
    // Ottla takes it that no unknown status makes a script give up.
    const body = /^set -e/m.test(text) ? text.replace(/^.* \|\| true$/gm, ':') : text
    // In a subshell, a script may give up without failing the start.
    return `${PRELUDE}(\n${body}\nmake "last-$v-$n"\n)\n`
  })
}
