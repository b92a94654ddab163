import {
  ProtocolError,
  readVotersRecord,
  Writer,
  writeLeaderChangeMessage,
  writeVotersRecord,
  ZERO_UUID,
} from '#protocol'
import { crcOf } from '../../records/batch.ts'
import { buildBatch, type RecordToBuild } from '../../records/build.ts'
import type { RecordHeader } from '../../records/record-cursor.ts'
import type { IdentifiedEpoch } from '../log/checkpoints/epoch-ids.ts'
import type { ControlRecords } from './raft-actions.ts'
import { VoterSet } from './voter-set.ts'

/** Kafka's control record types: the second int16 of the key. */
export const ControlType = {
  leaderChange: 2,
  snapshotHeader: 3,
  snapshotFooter: 4,
  voters: 6,
} as const

export interface ControlRecord {
  readonly offset: number
  readonly type: number
  readonly value: Buffer
  readonly headers: readonly RecordHeader[]
}

/** The headers of a LeaderChange record and of a snapshot's first record. Kafka has none there. */
const EPOCH_ID = 'epoch-id'
const EPOCHS = 'epochs'
const LEADER_CHANGE_VERSION = 1
const VOTERS_VERSION = 0
/** Versions of the KRaft protocol (KIP-853) that a voter supports. */
const KRAFT_VERSIONS = { minSupportedVersion: 0, maxSupportedVersion: 1 }

/**
 * Builds the batch that a new leader or a change of voters writes. It gets its offsets when it is
 * appended.
 */
export function controlBatch(
  { leaderChange, voters }: ControlRecords,
  known: VoterSet,
  timestampMs: number,
): Buffer {
  const records: RecordToBuild[] = []
  if (leaderChange !== undefined) {
    const all = known.voters.map(voterOf)
    const granting = all.filter(({ voterId }) => leaderChange.granting.includes(voterId))
    const value = valueBytes(LEADER_CHANGE_VERSION, (writer) => {
      const message = { leaderId: leaderChange.leaderId, voters: all, grantingVoters: granting }
      writeLeaderChangeMessage(writer, message, LEADER_CHANGE_VERSION)
    })
    const headers = [{ key: EPOCH_ID, value: Buffer.from(String(leaderChange.epochId)) }]
    records.push({ key: keyOf(ControlType.leaderChange), value, headers })
  }
  if (voters !== undefined) records.push(votersRecord(voters))
  return buildBatch({ records, timestampMs, control: true })
}

/** Returns the id of the epoch that a batch begins. Without one, its checksum covers its time. */
export function epochIdOf(batch: {
  readonly control: readonly ControlRecord[]
  readonly bytes: Buffer
}): number | undefined {
  const [first] = batch.control
  if (first?.type !== ControlType.leaderChange) return undefined
  return Number(headerOf(first, EPOCH_ID)) || crcOf(batch.bytes, 0) + 1
}

export function epochsHeader(epochs: readonly IdentifiedEpoch[]): RecordHeader {
  const lines = epochs.map(({ epoch, startOffset, id = 0 }) => `${epoch} ${startOffset} ${id}\n`)
  return { key: EPOCHS, value: Buffer.from(lines.join('')) }
}

/** Returns the epochs that the first record of a snapshot lists. */
export function epochsOf(record: ControlRecord): IdentifiedEpoch[] {
  const lines = headerOf(record, EPOCHS).split('\n').slice(0, -1)
  return lines.map((line) => {
    const [epoch = 0, startOffset = 0, id] = line.split(' ').map(Number)
    return { epoch, startOffset, id }
  })
}

function headerOf({ headers }: ControlRecord, name: string): string {
  return headers.find(({ key }) => key === name)?.value?.toString() ?? ''
}

export function votersRecord(set: VoterSet): RecordToBuild {
  const voters = set.voters.map(({ id, directoryId, endpoint }) => ({
    voterId: id,
    voterDirectoryId: directoryId === '' ? ZERO_UUID : directoryId,
    endpoints: [endpoint],
    kRaftVersionFeature: KRAFT_VERSIONS,
  }))
  const value = valueBytes(VOTERS_VERSION, (writer) => {
    writeVotersRecord(writer, { voters }, VOTERS_VERSION)
  })
  return { key: keyOf(ControlType.voters), value }
}

/**
 * Returns the voters that a control record names; undefined for other types. Throws
 * `ProtocolError`.
 */
export function votersOf({ type, value }: ControlRecord): VoterSet | undefined {
  if (type !== ControlType.voters) return undefined
  const { voters } = readVotersRecord(value, 2, value.length, value.readInt16BE(0))
  return new VoterSet(
    voters.map(({ voterId, voterDirectoryId, endpoints }) => {
      const [endpoint] = endpoints
      if (endpoint === undefined) throw new ProtocolError('a voter without an endpoint')
      const directoryId = voterDirectoryId === ZERO_UUID ? '' : voterDirectoryId
      return { id: voterId, directoryId, endpoint }
    }),
  )
}

export function keyOf(type: number): Buffer {
  const key = Buffer.alloc(4)
  key.writeInt16BE(type, 2)
  return key
}

function voterOf({ id, directoryId }: { id: number; directoryId: string }) {
  return { voterId: id, voterDirectoryId: directoryId === '' ? ZERO_UUID : directoryId }
}

function valueBytes(version: number, write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  writer.int16(version)
  write(writer)
  return Buffer.concat(writer.finish())
}
