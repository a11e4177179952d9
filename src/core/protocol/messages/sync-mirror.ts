/**
 * SyncMirror: makes a mirror copy its metadata now. Only Ottla has it.
 *
 * It goes to the broker whose DescribeMirrors has the tasks of the mirror. Other brokers return NOT_COORDINATOR.
 * Everything in the response was read from the source after the request arrived.
 * COORDINATOR_LOAD_IN_PROGRESS: the step continues after `timeoutMs`, and the request can be repeated.
 */
import { array, bool, int8, int16, int32, int64, string, uuid } from "../field.js"
import { api } from "../message.js"

export const syncSteps = {
  /** Adds the source's new topics and partitions. */
  findTopics: 0,
  /** The same, and also copies into existing topics. Their records that the source lacks are removed. */
  failBack: 1,
  /** Copies settings, ACLs and group offsets, and then returns `ends`. */
  copyMetadata: 2,
  /** Finds topics, and then returns `ends`. */
  readEnds: 3,
  /** Compares the clusters. */
  compare: 4,
} as const

export const syncMirror = api({
  name: "SyncMirror",
  key: 20_018,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    mirror: string(),
    // see `syncSteps`
    step: int8(),
    // regular expressions for the topics of the step
    topics: array(string()),
    // the broker first waits until it knows the metadata up to here
    metadataOffset: int64(),
    timeoutMs: int32(),
    // compare: one entry; a request with the same id gets the result of the same comparison
    comparisons: array(
      { id: uuid(), purpose: string(), accept: array(string()), readBytes: int64(), readMs: int32() },
      { taggedVersions: "0+", tag: 10_000 },
    ),
  },
  response: {
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+", default: null }),
    // the source's high watermarks of the topics that are not stopped, by partition
    ends: array({
      name: string(),
      offsets: array(int64()),
      hasOpenTransaction: bool(),
      isFenced: bool({ taggedVersions: "0+", tag: 10_000 }),
    }),
    // copyMetadata: groups of these topics that have members at the source
    activeGroups: array(string()),
    // compare: one entry
    comparisons: array(
      {
        differences: array({ kind: string(), name: string(), text: string(), isHarmful: bool() }),
        omitted: int32(),
        compared: array(string()),
      },
      { taggedVersions: "0+", tag: 10_000 },
    ),
  },
})
