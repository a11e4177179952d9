/** Builds the log records of share groups. Every field is set, because a record is replayed as it is. */
import type { GroupRecord, GroupRecordOf, GroupRecordType } from "../group-records.js"

export type ShareRecord = GroupRecordOf<Extract<GroupRecordType, `ShareGroup${string}`>>
export const isShareRecord = (record: GroupRecord): record is ShareRecord => record.type.startsWith("ShareGroup")
