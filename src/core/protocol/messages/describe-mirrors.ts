/**
 * DescribeMirrors: returns the mirrors of the cluster and their topics. Only Ottla has it.
 *
 * Every broker returns the definitions and states. Only the leader of a partition knows its lag and its current
 * problem, so a client asks all brokers and prefers the entries with `isLeader`.
 */
import { array, bool, int8, int16, int32, int64, string, uuid } from "../field.js"
import { api } from "../message.js"

const text = () => string({ nullableVersions: "0+", default: null })

export const describeMirrors = api({
  name: "DescribeMirrors",
  key: 20_012,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    // null: all, and also the topics that belong to no mirror
    mirrors: array(string(), { nullableVersions: "0+", default: null }),
    // null: all
    topics: array(string(), { nullableVersions: "0+", default: null }),
  },
  response: {
    errorCode: int16(),
    clusterId: string(),
    // how far this broker knows the metadata
    metadataOffset: int64(),
    // a mirror that does not exist is left out
    mirrors: array({
      name: string(),
      // the value of a secret is null
      settings: array({ name: string(), value: text() }),
      // this and `skipped` are empty, except on the broker that copies the mirror's metadata
      tasks: array({
        task: string(),
        // -1: never
        sinceSuccessMs: int64({ default: -1 }),
        problem: text(),
      }),
      skipped: array({ kind: string(), name: string(), reason: string() }),
      // what a fail-back has replaced or left
      failBackNotes: array(string(), { taggedVersions: "0+", tag: 10 }),
    }),
    topics: array({
      name: string(),
      topicId: uuid(),
      // empty: its mirror was deleted, or it is only read-only
      mirror: string(),
      // ids of the clusters that the records come from, nearest first; empty when all partitions are STOPPED
      chain: array(string()),
      // present, deleted or recreated
      atSource: string(),
      // it refuses writes without being mirrored
      isReadOnly: bool(),
      partitions: array({
        partitionIndex: int32(),
        // the number of the state in KIP-1279
        state: int8(),
        // at the last stop, the records below the offset were those of this cluster; -1: unknown, as below
        lastMirroredClusterId: text(),
        lastMirroredEpoch: int32({ default: -1 }),
        lastMirroredOffset: int64({ default: -1 }),
        // why it has failed, does not advance, or lacks records
        problem: text(),
        // the fields below are known only then
        isLeader: bool(),
        // the source's high watermark when it last responded
        sourceOffset: int64({ default: -1 }),
        // time since this response of the source
        sourceAgeMs: int64({ default: -1 }),
        // the source's records below it are committed here
        mirroredOffset: int64({ default: -1 }),
        lagRecords: int64({ default: -1 }),
        // time since the partition last had all records that the source had
        lagMs: int64({ default: -1 }),
      }),
    }),
  },
})
