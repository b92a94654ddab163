// Sorts the programs that scripts call, other than shells and Kafka's tools.
import { posix } from 'node:path'
import type { CommandName } from 'just-bash/browser'
import { SHELL } from './script.ts'

/** The text tools of just-bash that scripts get. They work on the files in memory. */
export const TEXT_TOOLS: readonly CommandName[] = [
  ...(['echo', 'printf', 'cat', 'ls', 'mkdir', 'mktemp', 'touch', 'rm', 'cp', 'mv', 'ln'] as const),
  ...(['pwd', 'readlink', 'head', 'tail', 'wc', 'grep', 'fgrep', 'egrep', 'sed', 'awk'] as const),
  ...(['sort', 'uniq', 'comm', 'cut', 'paste', 'tr', 'rev', 'tac', 'tee', 'find', 'seq'] as const),
  ...(['basename', 'dirname', 'env', 'printenv', 'jq', 'base64', 'expr', 'yes'] as const),
]
/** What the shell does itself. */
export const BUILTIN =
  /^(:|\[|test|true|false|echo|printf|pwd|cd|pushd|popd|read|mapfile|readarray|set|shopt|unset|shift|getopts|let|wait|local|declare|typeset|export|readonly|break|continue|return|exit)$/
/** Programs that succeed once all services are up, and that print nothing of interest. */
export const SUCCEEDS =
  /^(sleep|cub|dub|ub|nc|ncat|netcat|ping|pg_isready|trap|kill|chmod|chown|umask|ulimit|sync|clear|hash|disown|apk|apt|apt-get|yum|microdnf)$/
/** Programs that wait for a port, or change how a command runs, and then run that command. */
export const WRAPPER =
  /^(env|nohup|time|timeout|sudo|gosu|su-exec|tini|dumb-init|nice|stdbuf|setsid|dockerize|wait-for(-it)?(\.sh)?)$/
const KAFKA_TOOL = /^(kafka-[a-z-]+(\.sh)?|rpk)$/
const TAKES_VALUE = /^-(u|s|k|n|wait|timeout|template)$/

export function isKafkaTool(word: string): boolean {
  return KAFKA_TOOL.test(posix.basename(word))
}

/** Redpanda's image gives a command that begins with one of rpk's nouns to rpk. */
export function isToolCall([first = '']: readonly string[]): boolean {
  return isKafkaTool(first.trim()) || /^(topic|acl|security|cluster)$/.test(first.trim())
}

/** Reports whether a call needs something that a text tool of just-bash silently ignores. */
export function lacksOption(program: string, args: readonly string[]): boolean {
  if (program === 'seq') return args.some((word) => /^--?f/.test(word))
  return (
    program === 'awk' &&
    args.some((word) => /system *\(|\| *("|getline)|sub\([^()]{0,200}\]\)/.test(word))
  )
}

/** Returns the command that a wrapper runs, with the assignments before it. */
export function wrappedBy(program: string, args: readonly string[]): string[] {
  if (args.includes('--') || program.startsWith('wait-for')) {
    const at = args.indexOf('--')
    if (at === -1 || program !== 'timeout') return at === -1 ? [] : args.slice(at + 1)
  }
  const at = args.findIndex((word, index) => {
    return !word.startsWith('-') && !TAKES_VALUE.test(args[index - 1] ?? '')
  })
  return at === -1 ? [] : args.slice(/^(timeout|gosu|su-exec)$/.test(program) ? at + 1 : at)
}

/** Returns the call of a tool or a shell in the arguments of an unknown program, if there is one. */
export function innerCommand(args: readonly string[]): string[] {
  const at = args.findIndex((word, index) => {
    if (SHELL.test(posix.basename(word))) return args[index + 1] === '-c'
    return /^(kafka-(topics|configs|acls)(\.sh)?|rpk)$/.test(posix.basename(word))
  })
  return at === -1 ? [] : args.slice(at)
}

/** Reports whether a command never ends. */
export function runsForever([first = '', ...args]: readonly string[]): boolean {
  const program = posix.basename(first)
  if (program === 'sleep') return /^inf/i.test(args[0] ?? '')
  return program === 'tail' && args.some((word) => /^(-[fF]|--follow)$/.test(word))
}

/** Reports whether a program that we do not have looks as if it made topics. */
export function mayMakeTopics(words: readonly string[]): boolean {
  const names = words.map((word) => posix.basename(word))
  const line = words.join(' ')
  if (/^(curl|wget)$/.test(names[0] ?? '')) return /\/topics\b/.test(line) && /POST|-d /.test(line)
  return (
    (/topic/i.test(line) && /create(?!.topics.enable)/i.test(line)) ||
    names.some((name, at) => /topic/i.test(name) && (at === 0 || /\.(sh|py|js|ya?ml)$/.test(name)))
  )
}

/** Turns `set -x` into `set +x`, since the trace would show the hooks in captured output. */
export function withoutTrace(args: readonly string[]): readonly string[] {
  const isTraced =
    /^-[a-z]/.test(args[0] ?? '') && args.some((it) => /^-[a-wyz]*x|^xtrace$/.test(it))
  return isTraced && !args.includes('--') ? [...args, '+x'] : args
}

/** The options and the operands of a shell. */
export function shellArguments(args: readonly string[]) {
  const options: string[] = []
  let isInline = false
  let at = 0
  for (; /^[-+]/.test(args[at] ?? ''); at++) {
    const word = args[at]!
    if (word.startsWith('--')) continue
    isInline ||= word.includes('c')
    for (const letter of word.replace(/[^euaf]/g, '')) options.push(`${word[0]}${letter}`)
    if (word.endsWith('o')) options.push(`${word[0]}o`, args[++at] ?? '')
  }
  return { options, isInline, operands: args.slice(at) }
}
