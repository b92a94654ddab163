import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'

/** A new cgroup with a memory limit and no swap. Version 1 does not charge it for sockets. */
export class Cgroup {
  readonly #folder: string
  readonly version: 1 | 2

  constructor(parent: string, mib: number) {
    this.#folder = `${parent}/ottla-small-${randomUUID()}`
    mkdirSync(this.#folder)
    this.version = existsSync(`${this.#folder}/cgroup.controllers`) ? 2 : 1
    const [limit, swap] =
      this.version === 2
        ? ['memory.max', 'memory.swap.max']
        : ['memory.limit_in_bytes', 'memory.swappiness']
    writeFileSync(`${this.#folder}/${limit}`, `${mib * 2 ** 20}`)
    if (existsSync(`${this.#folder}/${swap}`)) writeFileSync(`${this.#folder}/${swap}`, '0')
  }

  /** The words that run the command after them in this cgroup. */
  get prefix(): string[] {
    return ['sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', this.#folder]
  }

  /** The kernel's own memory for the cgroup, without the buffers of sockets. */
  get kernelMib(): number {
    const read = (name: string) => readFileSync(`${this.#folder}/${name}`, 'latin1')
    const text =
      this.version === 2
        ? read('memory.stat').split('\nkernel ')[1]
        : read('memory.kmem.usage_in_bytes')
    return Math.round(Number.parseInt(text ?? '0', 10) / 2 ** 20)
  }

  remove(): void {
    rmdirSync(this.#folder)
  }
}
