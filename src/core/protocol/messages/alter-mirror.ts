/**
 * AlterMirror: changes a mirror or its topics. Only Ottla has it.
 *
 * Any broker forwards it to the controller. Each action can be repeated. The response comes when the decision is
 * committed; the leaders of the partitions carry it out afterwards, which DescribeMirrors shows.
 */
import { array, bool, int8, int16, int32, string, uuid } from "../field.js"
import { api } from "../message.js"

export const mirrorActions = {
  /** Needs `settings`. */
  create: 0,
  /** Changes `settings` and `values`. */
  alter: 1,
  /** Refused while a partition is not STOPPED. The topics stay. */
  delete: 2,
  /**
   * Creates each topic with the id that it has at the source, or attaches the existing topic with this id. Records of
   * an existing topic that the source lacks are saved and removed. This also starts STOPPED partitions again.
   */
  addTopics: 3,
  /** Adds partitions up to `partitions`, and changes the `settings` of topics that are being mirrored. */
  updateTopics: 4,
  pause: 5,
  resume: 6,
  stop: 7,
  /** Tries FAILED partitions again. */
  recover: 8,
  /** The source no longer has the topics. Their partitions become FAILED and keep their records. */
  sourceDeleted: 9,
  /** The same, but the source has other topics with these names. */
  sourceRecreated: 10,
  /** Makes ordinary topics refuse writes, for the old source after a forced stop. `mirror` is not used. */
  makeReadOnly: 11,
  makeWritable: 12,
} as const

/** A null value removes the entry. */
const entries = () => array({ name: string(), value: string({ nullableVersions: "0+" }) })

export const alterMirror = api({
  name: "AlterMirror",
  key: 20_010,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    mirror: string(),
    // see `mirrorActions`
    action: int8(),
    // see `config/mirror-configs.ts`
    settings: entries(),
    // what the copying of metadata must remember, such as the ACLs that it has created
    values: entries(),
    topics: array({
      name: string(),
      // addTopics: the id at the source; zero: the source has no topic ids
      topicId: uuid(),
      // addTopics, updateTopics: the number at the source; -1: unchanged
      partitions: int32({ default: -1 }),
      // addTopics: for a new topic; -1: the default of this cluster
      replicationFactor: int16({ default: -1 }),
      // addTopics, updateTopics
      settings: entries(),
      // addTopics: the id of the source cluster, then the `chain` that the source reports for the topic
      chain: array(string()),
      // addTopics: all records of an existing topic are saved, removed and copied again
      startsAgain: bool({ taggedVersions: "0+", tag: 10, default: false }),
    }),
  },
  response: {
    // about the mirror or the whole request; `topics` is empty then
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+", default: null }),
    // in the order of the request
    topics: array({
      name: string(),
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+", default: null }),
    }),
  },
})
