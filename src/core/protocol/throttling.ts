/**
 * Determines who waits if a quota is exceeded: the broker before its response, or the client after it (KIP-219).
 *
 * The table has the first version of each API in which the client waits. APIs that are not listed are newer, and the
 * client always waits.
 */
import type { Api } from "./message.js"

const since: Readonly<Record<string, number>> = {
  Produce: 6,
  Fetch: 8,
  ListOffsets: 3,
  Metadata: 6,
  OffsetCommit: 4,
  OffsetFetch: 4,
  FindCoordinator: 2,
  JoinGroup: 3,
  Heartbeat: 2,
  LeaveGroup: 2,
  SyncGroup: 2,
  DescribeGroups: 2,
  ListGroups: 2,
  ApiVersions: 2,
  CreateTopics: 3,
  DeleteTopics: 2,
  DeleteRecords: 1,
  InitProducerId: 1,
  AddPartitionsToTxn: 1,
  AddOffsetsToTxn: 1,
  EndTxn: 1,
  TxnOffsetCommit: 1,
  DescribeConfigs: 2,
  AlterConfigs: 1,
  AlterReplicaLogDirs: 1,
  DescribeLogDirs: 1,
  CreatePartitions: 1,
  DeleteGroups: 1,
}

/**
 * Whether the client must wait for the `throttleTimeMs` of a response in this version. In older versions, the broker
 * has already waited.
 */
export const waitsAfterAnswer = ({ name }: Api, version: number): boolean => version >= (since[name] ?? 0)
