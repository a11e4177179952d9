/**
 * Writes the voters of a new quorum before its log has a record.
 *
 * They are in a snapshot at offset 0, from which the first leader copies them to the log. Kafka's `kafka-storage format
 * --initial-controllers` writes the same.
 */
import type { Env } from "../../core/env/env.js"
import { metadataTopic } from "./raft-log.js"
import { encodeSnapshot, writeSnapshot } from "./snapshot-file.js"
import { firstVoterRecords } from "./voter-history.js"
import { supportedKRaftVersions, type Voter, VoterSet } from "./voter-set.js"

/** Resolves when the voters are on the disk. `directory`: where the metadata log will be. Rejects with DiskError. */
export async function writeFirstVoters(
  env: Env,
  directory: string,
  voters: readonly Pick<Voter, "id" | "directoryId" | "endpoints">[],
): Promise<void> {
  const set = new VoterSet(voters.map((voter) => ({ ...voter, ...supportedKRaftVersions })))
  const path = `${directory}/${metadataTopic}-0`
  await env.disk.makeDirectory(path)
  const id = { endOffset: 0, epoch: 0 }
  await writeSnapshot(env.disk, path, id, encodeSnapshot([], id, env.clock.wallMs(), firstVoterRecords(set)))
  await env.disk.syncDirectory(directory)
}
