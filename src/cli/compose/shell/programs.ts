// Sorts the programs that scripts call, other than shells and Kafka's tools.
import { posix } from 'node:path'
import { PRODUCES, SHELL } from './script.ts'

/** Programs that succeed once all services are up. */
export const SUCCEEDS =
  /^(sleep|wait|cub|dub|ub|nc|ncat|netcat|ping|pg_isready|kill|chmod|chown|umask|ulimit|sync|clear|hash|disown|apk|apt|apt-get|yum|microdnf|dos2unix|date|hostname|uname|id|whoami|nproc|mktemp|sort|uniq|paste|column|ls|env|tput)$/
/** Programs that may fail, and that change no cluster unless `mayChangeCluster` says so. */
const ASKS =
  /^(curl|wget|k(afka)?cat|jq|yq|expr|bc|base64|printenv|getent|nslookup|telnet|ps|pgrep|stat|readlink|realpath|diff|compgen|e?grep|ln|mv|keytool|openssl|jps)$/
/** Programs that run a server, which is left out like any application. */
const SERVES = /^(connect-(distributed|standalone)|zookeeper-server-start)(\.sh)?$/
/** Programs that may write to the files that they name. */
export const EDITS_FILES = /^(cp|mv|ln|rm|tee|touch|curl|wget|yq|sort|keytool|openssl|dub|ub)$/
/** Programs that wait for a port, or change how a command runs, and then run that command. */
export const WRAPPER =
  /^(env|nohup|time|timeout|sudo|gosu|su-exec|tini|dumb-init|nice|stdbuf|setsid|dockerize|wait-for(-it)?(\.sh)?)$/
const KAFKA_TOOL =
  /^(rpk|kafka-(topics|configs|acls|storage|cluster|features|server-(start|stop)|broker-api-versions|metadata-quorum|consumer-groups|get-offsets|log-dirs|leader-election|reassign-partitions|delete-records|mirror-maker|((avro|protobuf|json-schema)-)?console-(consumer|producer)|verifiable-(consumer|producer)|(consumer|producer)-perf-test)(\.sh)?)$/
const TAKES_VALUE = /^-(u|s|k|n|wait|timeout|template)$/

export function isKafkaTool(word: string): boolean {
  return KAFKA_TOOL.test(posix.basename(word))
}

/** Redpanda's image gives a command that begins with one of rpk's nouns to rpk. */
export function isToolCall([first = '']: readonly string[]): boolean {
  return isKafkaTool(first.trim()) || /^(topic|acl|security|cluster)$/.test(first.trim())
}

/** Reports whether a path is that of a script with which an image starts or prepares its server. */
export function isOfImage(path: string): boolean {
  return /^\/(etc\/(confluent|kafka)\/docker|opt\/bitnami\/scripts)\/|(^|\/)(run|start-kafka|(docker-|__cacert_)?entrypoint)\.sh$/.test(
    path,
  )
}

/** Reports whether a program is known to change no cluster. */
export function isHarmless([first = '']: readonly string[]): boolean {
  return (
    [SUCCEEDS, ASKS, SERVES].some((it) => it.test(posix.basename(first))) ||
    /^\/etc\/\w+\/docker\//.test(first)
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

/** Reports whether a program that we do not have looks as if it made topics, users or records. */
export function mayChangeCluster(words: readonly string[]): boolean {
  const names = words.map((word) => posix.basename(word))
  const line = `${words.join(' ')} `
  if (/^(curl|wget)$/.test(names[0] ?? '')) {
    const sends = / (-X ?|--request[ =])(POST|PUT|PATCH|DELETE)| (-d|--data|--json|--post-)/.test(
      line,
    )
    return sends && /\/(topics|acls|security\/users)\b/.test(line)
  }
  if (/^k(afka)?cat$/.test(names[0] ?? '')) return !/ -\w{0,9}[LCQGV]/.test(line)
  if (isHarmless(words)) return false
  return (
    PRODUCES.test(line) ||
    (/topic/i.test(line) && /create(?!.topics.enable)/i.test(line)) ||
    names.some((name, at) => /topic/i.test(name) && (at === 0 || /\.(sh|py|js|ya?ml)$/.test(name)))
  )
}
