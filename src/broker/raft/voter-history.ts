/**
 * The voters and kraft versions that the log and its snapshots name, by offset. Also creates the control records that
 * name them.
 *
 * The newest voters count, committed or not (KIP-853; §4.1 of the Raft thesis). If their record is truncated, the
 * previous ones count again. If the log names no voters, those in the settings count.
 */
import { type BrokerId, type Offset, zeroUuid } from "../../core/base/ids.js"
import { MalformedError, Reader } from "../../core/base/reader.js"
import { kRaftVersionRecord, leaderChangeMessage, votersRecord } from "../../core/protocol/messages/control-records.js"
import { controlRecordKey, controlRecordType, controlRecordTypes } from "../../core/protocol/record-batch.js"
import { noVoters, type Voter, VoterSet } from "./voter-set.js"

export interface VotersAt {
  readonly voters: VoterSet
  /** 0: the voters come from the settings. */
  readonly kraftVersion: number
  /**
   * Offset of the record that names them. -1: they come from the settings, or from the snapshot of `kafka-storage
   * format`.
   */
  readonly offset: Offset
}

/** A control record in a log or snapshot. */
export interface ControlRecord {
  readonly key: Buffer | null
  readonly value: Buffer | null
}

export class VoterHistory {
  #entries: VotersAt[] = [{ voters: noVoters, kraftVersion: 0, offset: -1 }]

  /** Sets the voters that count while the log names none. */
  configure(voters: VoterSet): void {
    this.#entries[0] = { voters, kraftVersion: 0, offset: -1 }
  }

  get latest(): VotersAt {
    return this.#entries.at(-1)!
  }

  /** The voters that a snapshot up to `endOffset` must contain. */
  before(endOffset: Offset): VotersAt {
    return this.#entries.findLast(({ offset }) => offset < endOffset) ?? this.#entries[0]!
  }

  /** Applies a record of a control batch. Returns true if it concerns the voters. */
  replay(record: ControlRecord, offset: Offset): boolean {
    const type = controlRecordType(record.key)
    if (record.value === null) return false
    if (type === controlRecordTypes.kraftVersion) {
      const { kRaftVersion } = kRaftVersionRecord.read(new Reader(record.value), 0)
      this.#entries.push({ ...this.latest, kraftVersion: kRaftVersion, offset })
      return true
    }
    if (type !== controlRecordTypes.kraftVoters) return false
    this.#entries.push({ ...this.latest, voters: decodeVoters(record.value), offset })
    return true
  }

  /** The log now ends at `endOffset`. Returns true if the voters change because of this. */
  truncateTo(endOffset: Offset): boolean {
    const before = this.#entries.length
    while (this.#entries.length > 1 && this.#entries.at(-1)!.offset >= endOffset) this.#entries.pop()
    return this.#entries.length !== before
  }

  /** The log now starts with a snapshot that ends at `endOffset` and has these control records. */
  startAt(endOffset: Offset, records: readonly ControlRecord[]): void {
    this.#entries = [this.#entries[0]!]
    for (const record of records) this.replay(record, endOffset - 1)
  }

  /** Removes history that is not needed any more after a snapshot up to `endOffset`. */
  forgetBefore(endOffset: Offset): void {
    const kept = this.before(endOffset)
    this.#entries = this.#entries.filter((each) => each === kept || each.offset >= endOffset || each.offset === -1)
  }
}

/** Throws `MalformedError` if `VoterHistory` could not apply one of the records. */
export function checkControlRecords(records: Iterable<ControlRecord>): void {
  const history = new VoterHistory()
  for (const record of records) history.replay(record, 0)
}

function decodeVoters(value: Buffer): VoterSet {
  const { voters } = votersRecord.read(new Reader(value), 0)
  if (new Set(voters.map(({ voterId }) => voterId)).size < voters.length)
    throw new MalformedError("a record names a voter twice")
  return new VoterSet(
    voters.map(({ voterId, voterDirectoryId, endpoints, kRaftVersionFeature }) => ({
      id: voterId,
      directoryId: voterDirectoryId,
      endpoints: endpoints.map(({ name, host, port }) => ({ name, host, port })),
      minKRaftVersion: kRaftVersionFeature.minSupportedVersion,
      maxKRaftVersion: kRaftVersionFeature.maxSupportedVersion,
    })),
  )
}

export const kraftVersionControlRecord = (kRaftVersion: number): { key: Buffer; value: Buffer } => ({
  key: controlRecordKey(controlRecordTypes.kraftVersion),
  value: kRaftVersionRecord.encodeToBuffer({ version: 0, kRaftVersion }, 0),
})

export const votersControlRecord = ({ voters }: VoterSet): { key: Buffer; value: Buffer } => ({
  key: controlRecordKey(controlRecordTypes.kraftVoters),
  value: votersRecord.encodeToBuffer({ version: 0, voters: voters.map(voterToWire) }, 0),
})

/** The first record of a leadership. Apache Kafka reads only version 0, which has no directory ids. */
export function leaderChangeControlRecord(
  leaderId: BrokerId,
  voters: readonly BrokerId[],
  grantingVoters: readonly BrokerId[],
): { key: Buffer; value: Buffer } {
  const named = (ids: readonly BrokerId[]) => ids.map((voterId) => ({ voterId, voterDirectoryId: zeroUuid }))
  const message = { version: 0, leaderId, voters: named(voters), grantingVoters: named(grantingVoters) }
  return {
    key: controlRecordKey(controlRecordTypes.leaderChange),
    value: leaderChangeMessage.encodeToBuffer(message, 0),
  }
}

/** With these records, the log names the voters with their directory ids. */
export const firstVoterRecords = (voters: VoterSet): { key: Buffer; value: Buffer }[] => [
  kraftVersionControlRecord(1),
  votersControlRecord(voters),
]

const voterToWire = ({ id, directoryId, endpoints, minKRaftVersion, maxKRaftVersion }: Voter) => ({
  voterId: id,
  voterDirectoryId: directoryId,
  endpoints,
  kRaftVersionFeature: { minSupportedVersion: minKRaftVersion, maxSupportedVersion: maxKRaftVersion },
})
