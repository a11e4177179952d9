/**
 * Encodes and decodes metadata records. The rest of the code sees only a type and a value, without versions.
 *
 * Records are written in the versions of metadata.version 30 (Apache Kafka 4.3). All declared versions can be read.
 */
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord as DecodedRecord,
  type MetadataRecordInput,
} from "../../core/protocol/metadata-record.js"

type Unversioned<R> = R extends { readonly type: infer Type; readonly value: infer Value }
  ? { readonly type: Type; readonly value: Value }
  : never

export type MetadataRecord = Unversioned<DecodedRecord>
export type MetadataRecordType = MetadataRecord["type"]
export type ValueOf<Type extends MetadataRecordType> = Extract<MetadataRecord, { readonly type: Type }>["value"]

/** `metadata.version` of Apache Kafka 4.3 (4.3-IV0), which determines the written versions. */
export const metadataVersion = 30

const writtenVersions: Partial<Record<MetadataRecordType, number>> = {
  RegisterBrokerRecord: 4,
  PartitionRecord: 2,
  PartitionChangeRecord: 2,
  BrokerRegistrationChangeRecord: 3,
}

/** The value of a log record. */
export function encodeRecord({ type, value }: MetadataRecord): Buffer {
  return encodeMetadataRecord({ type, value, version: writtenVersions[type] ?? 0 } as MetadataRecordInput)
}

/** Errors: MalformedError if the bytes are no metadata record, or have a type that this version does not know. */
export function decodeRecord(bytes: Buffer): MetadataRecord {
  return decodeMetadataRecord(bytes)
}
