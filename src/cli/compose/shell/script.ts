// What the interpreter of scripts needs of a service, and what it finds out.
import type { Clock } from '../../../env/env.ts'

/** Stands for text that only a running container would know, such as `$(hostname)`. */
export const UNKNOWN = '\u001a'

export interface Command {
  /** The name of the program, without its folder. */
  readonly program: string
  /** The program as it is written, and its arguments. */
  readonly words: readonly string[]
  readonly place: string
}

/** What a program prints, and its exit status. */
export interface Answer {
  readonly output: string
  readonly status: number
}

/** The files that a service mounts or copies. Paths are those of the container. */
export interface GivenFiles {
  /** Returns the text of a file, and its path on this machine if it has one. */
  file(path: string): { readonly text: string; readonly source: string } | undefined
  /** Returns the names in a folder, or undefined if no such folder is given. */
  namesIn(path: string): readonly string[] | undefined
  /** Reports whether a path is in a volume, where the image has no files of its own. */
  isMounted(path: string): boolean
}

export interface ScriptWorld {
  readonly clock: Clock
  /** The value of `clock.monotonicMs` at which all scripts of the project must have ended. */
  readonly deadline: number
  /** Stands in for Kafka's tools and rpk. Returns undefined for any other program. */
  readonly tool: (command: Command) => Answer | undefined
}

/** What the commands of a service have done. */
export class ScriptRun {
  /** The programs that were called, except for scripts and text tools that did their work. */
  readonly commands: Command[] = []
  /** The variables that the commands set for programs. */
  readonly assigned = new Map<string, string>()
  /** The files that the commands write, by their paths. */
  readonly written = new Map<string, string>()
  /** The paths that `cp` copies to, with those that it copies from. */
  readonly copied = new Map<string, string>()
  /** The places at which a real shell may have done something else, with the causes. */
  readonly doubts = new Map<string, string>()
  /** Whether the text of a command or of a script speaks of changing a cluster. */
  isSetup = false
}

export const SHELL = /^(ba|da|a|z|k)?sh$/
/** Matches text that may call one of Kafka's tools, or rpk, to change a cluster. */
export const CHANGES =
  /-(create|alter|add|add-scram|delete)\b|\b(topic|acl|user|quotas) {1,9}(create|alter|add-partitions|delete)\b/

export function speaksOfChanges(text: string): boolean {
  return CHANGES.test(text) && /kafka|rpk|topic/i.test(text)
}
