// Makes up expansions, tests and calls of text tools, from the grammar and from just outside it.
import * as fc from 'fast-check'

type Text = fc.Arbitrary<string>

const oneOf = (choices: string): Text =>
  fc.constantFrom(...choices.split(' ').map((it) => it.replaceAll('␣', ' ')))
const several = (piece: Text, most: number, between = ''): Text =>
  fc.array(piece, { minLength: 1, maxLength: most }).map((all) => all.join(between))
/** Fills a template, whose backslashes stay, with one value of each part. */
const form = ({ raw }: TemplateStringsArray, ...parts: Text[]): Text =>
  fc.tuple(...parts).map((values) => String.raw({ raw }, ...values))
const braced = (inside: Text): Text => inside.map((text) => `\${${text}}`)

const value = several(oneOf('a b ab A 1 0 : , . - ␣ ␣␣ / ='), 6)
const glob = several(oneOf('a b * * ? : . , [ab] [!a] [[:digit:]] "*" $sep \\.'), 3)
const regex = several(
  oneOf(
    String.raw`a b c . .* a* [a-c] [^:] [0-9]+ [[:space:]] \s \w \. : , (a|b) (ab) \(ab\) b? b\? a{2} a\{1,2\} | \| \+ \d \b`,
  ),
  3,
)
const anchored = form`${oneOf('^   ')}${regex}${oneOf('$   ')}`
const operand = oneOf('0 1 2 7 -3 n $n u 010 86400000 999999999999 n++ --n (n+1) !n')
const operator = oneOf('+ - * / % << < <= > == != && || >> ** ?1:')
const arithmetic = fc.oneof(
  form`${operand} ${operator} ${operand}`,
  form`${operand}${operator}${operand} ${operator} ${operand}`,
  form`n ${oneOf('= += -= *= /=')} ${operand}`,
)
const name = oneOf(
  'v v v e u 1 2 3 @ * list list[1] list[@] list[*] list[n] none[@] map[k] map[$1] map[@] !ref',
)
const expansion = fc.oneof(
  braced(name),
  braced(form`${name}${oneOf(':- - :+ + :=')}${oneOf('x "x␣y" x␣y $v "$@" ')}`),
  braced(form`${name}${oneOf('# ## % %%')}${glob}`),
  braced(form`${name}${oneOf('/ // /# /%')}${glob}${oneOf('/ /x /␣ /$sep ')}`),
  braced(form`${name}${oneOf('^^ ,, ^ :1 :0:2 :␣-2 :n:1 :9 :1:-1')}`),
  braced(oneOf('#v #u # #list[@] #list[0] #none[@] #@ !list[@] !map[@]')),
  form`$((${arithmetic}))`,
  oneOf('$v $@ $* $# $e $(echo␣$v) `echo␣"$v"` $(<list) x \\$ \\a {a,b} {1..3} {08..10} l*t'),
)
const word = several(fc.oneof(expansion, form`"${expansion}"`, oneOf(`'' "" $'\\t' -`)), 2)
const input = fc.oneof(oneOf('<␣list <<<␣"$v"'), form`< <(printf %s "$v")`)
const comparison = fc.oneof(
  form`${oneOf('-n -z -f -d -e -s ! ')} ${oneOf('"$v" $v $e "$u" list . none')}`,
  form`${oneOf('"$v" "$n" $e 2 a')} ${oneOf('= == != -eq -lt -ge')} ${oneOf('"$v" 2 a* "a*" "" 02')}`,
)
const call = fc.oneof(
  { arbitrary: form`printf '%s|' ${word} ${word}; echo "$n$u"`, weight: 4 },
  form`w=${word}; echo "$w"`,
  { arbitrary: form`IFS=${oneOf(`, : ':␣' '' ',:'`)}; printf '%s|' ${word}; unset IFS`, weight: 2 },
  form`IFS=${oneOf(`, : ':␣' '' '␣'`)} read ${oneOf('-r ')} ${oneOf('x x␣y x␣y␣z -a␣x ')} ${input}; echo "$?|${braced(oneOf('x[*]'))}|$y|$z|$REPLY"`,
  form`[ ${comparison} ]`,
  form`[[ ${oneOf('! ')} ${comparison} ${oneOf('&& ||')} $v == ${glob} ]]`,
  form`[[ $v =~ ${oneOf('^a (a)(.*) [0-9]+$ "." ^[^:]*: a|b \\. ^(a|b)+')} ]] && echo "${braced(oneOf('BASH_REMATCH[*]'))}"`,
  form`case $v in ${glob}) echo one ;; ${glob} | ${glob}) echo two ;; esac`,
  form`((${arithmetic})); echo $? $n`,
  form`grep ${oneOf('-E -E -v -c -q -x -i -F -Ev -w -e ')} '${anchored}' ${input}`,
  form`grep -w ${oneOf('a ab a.b cc 10')} ${input}`,
  form`sed ${oneOf('-E -r -e ')} 's/${anchored}/${several(oneOf(String.raw`x & \1 \n \& `), 2)}/${oneOf('g ')}' ${input}`,
  form`sed ${oneOf('-E ')} '/${anchored}/d; s|${regex}||' ${input}`,
  form`cut ${oneOf(`-d: -d, -d␣'␣' -d. `)} -f${oneOf('1 2 2- 1-2 3 1,2')} ${input}`,
  form`awk ${oneOf('-F: -F, -F. ')} '${oneOf('NR>1 ')}{print $${oneOf('1 2 3 NF')}}' ${input}`,
  form`tr ${oneOf(String.raw`a-z␣A-Z ,␣'\n' ab␣x -d␣'␣' -d␣'[:space:]' '[:upper:]'␣'[:lower:]' .-␣__ aa␣xy -s␣a`)} ${input}`,
  form`${oneOf('head tail')} ${oneOf('-1 -n2 -n␣+2 -n␣9 ')} ${input}`,
  form`${oneOf('wc␣-l cat xargs xargs␣-n2 xargs␣-I@␣echo␣x@y tee␣copy')} ${input}`,
  form`sed -i 's/${regex}/x/' list; cat list`,
  form`let '${arithmetic}'; echo $? $n`,
  form`seq ${several(oneOf('1 2 5 0 -1 03'), 3, ' ')}`,
  form`${oneOf('basename dirname')} "$v"`,
  form`echo ${oneOf('-n -e -ne -E -- ')} ${oneOf(String.raw`'a\tb' "a\\nb" 'a\c' "$v"`)}`,
  form`printf '${several(oneOf(String.raw`%s %d %03d %-4s %3s %% \n x %b`), 3)}' ${several(oneOf('1 -2 a "" 08'), 3, ' ')}`,
  form`cat <<${oneOf('END "END" -END')}${fc.constant('\n\t')}${expansion} "\$v" \"${fc.constant('\nEND')}`,
)

export async function randomCalls(seed: number, count: number): Promise<string[]> {
  const start = form`v='${value}' e= n=2 sep=: ref=v; list=('${value}' '' '${value}'); set -- k '${value}'`
  const script = form`${start}; declare -A map=([k]=1 [orders]=2 [a.b]=3); ${call}`
  return fc.sample(script, { seed, numRuns: count })
}
