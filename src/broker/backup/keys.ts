import { backupsFolder } from '../tiered/owner.ts'

export { backupsFolder }

/** The keys of the backup of one generation of a cluster. */
export class BackupKeys {
  readonly folder: string
  readonly metadata: string
  readonly brokers: string
  readonly logs: string

  constructor(clusterId: string, generation: number) {
    this.folder = `${backupsFolder(clusterId)}${generation}/`
    this.metadata = `${this.folder}metadata`
    this.brokers = `${this.folder}brokers/`
    this.logs = `${this.folder}logs/`
  }

  broker(brokerId: number): string {
    return `${this.brokers}${brokerId}`
  }

  log(topicId: string, partition: number): string {
    return `${this.logs}${topicId}/${partition}`
  }

  /** Returns the partition that the key of a log's backup names, or undefined for any other key. */
  partitionOf(key: string): { topicId: string; partition: number } | undefined {
    if (!key.startsWith(this.logs)) return undefined
    const [, topicId, index] = /^([\w-]{22})\/(\d{1,9})$/.exec(key.slice(this.logs.length)) ?? []
    return topicId === undefined ? undefined : { topicId, partition: Number(index) }
  }
}
