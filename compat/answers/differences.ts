/**
 * The intended differences between the responses of Ottla and Apache Kafka, with their reasons.
 *
 * The check fails on any difference that is not in this list.
 */
import { zeroUuid } from "../../src/core/base/ids.js"

export interface KnownDifference {
  readonly reason: string
  readonly matches: (difference: { readonly label: string; readonly ottla: string; readonly kafka: string }) => boolean
}

export const differences: readonly KnownDifference[] = [
  {
    reason: "Ottla says why it refuses the member id of a share group",
    matches: ({ ottla, kafka }) => ottla.replace('"Invalid member id in the request."', "null") === kafka,
  },
  {
    // Kafka keeps such a group in memory until its partition is loaded again, so Kafka's responses depend on the time
    // of the last load.
    reason: "Ottla deletes a group without members together with its last offset",
    matches: ({ label, ottla, kafka }) =>
      label.includes("a group with offsets only: ") &&
      ((label.includes("OffsetDelete") && ottla.includes('"errorCode":69') && kafka.includes('"errorCode":0')) ||
        (label.includes("DeleteGroups v0") && ottla.includes('"errorCode":69') && kafka.includes('"errorCode":0'))),
  },
  {
    // Kafka waits if the offset is in the newest segment, although the response cannot grow.
    reason: "Ottla does not wait for the minimum bytes of a fetch if a partition has more records than fit",
    matches: ({ label, ottla, kafka }) =>
      label.includes("more than the log has") && ottla.replace('"hasWaited":false', '"hasWaited":true') === kafka,
  },
  {
    // Kafka resolves expressions asynchronously, and the member gets the result with one of its next heartbeats.
    reason: "Ottla returns the topics of an expression in the response to the heartbeat that sent it",
    matches: ({ label, ottla, kafka }) =>
      label.includes("expressions: ConsumerGroupHeartbeat") &&
      ottla.replace('"memberEpoch":2', '"memberEpoch":1') === kafka,
  },
  {
    // Kafka Streams cannot continue after INVALID_TXN_STATE. Later versions of Kafka return the same error as Ottla.
    reason: "Ottla refuses the commit of a transaction that its coordinator has aborted as fenced",
    matches: ({ label, ottla, kafka }) =>
      label.endsWith("EndTxn: commit after the time limit") &&
      ottla.includes('"errorCode":90') &&
      kafka.includes('"errorCode":48'),
  },
  {
    // Kafka fails with an exception, and the client gets only UNKNOWN_SERVER_ERROR, which does not name the problem.
    reason: "Ottla refuses a subscription that cannot be decoded as an inconsistent protocol",
    matches: ({ label, ottla, kafka }) =>
      /JoinGroup v\d: with (invalid|empty) metadata/.test(label) &&
      ottla.includes('"errorCode":23') &&
      kafka.includes('"errorCode":-1,'),
  },
  {
    // Kafka ignores all entries without an id if one entry has an id, and refuses all ids before version 12.
    reason: "Ottla returns a result for each entry of a Metadata request that has both names and ids",
    matches: ({ label }) =>
      /Metadata v13: an empty name or id, by (id|name and id)/.test(label) ||
      /Metadata v11: (a name and the id of another|an entry with a name and|one topic by name and)/.test(label) ||
      label.endsWith("Metadata v12: an entry with a name and one with an id"),
  },
  {
    // Kafka stores only the last of the batches, and reports success.
    reason: "Ottla stores each batch of a partition that is twice in a Produce request",
    matches: ({ label, ottla }) =>
      /Produce v\d+: a partition (in two entries|twice)/.test(label) && !/"errorCode":[^0]/.test(ottla),
  },
  {
    // Kafka fails with an exception. After a ShareFetch that has failed in this way, there may be no session.
    reason: "Ottla returns a result for each partition of a list for which Kafka has only UNKNOWN_SERVER_ERROR",
    matches: ({ label, ottla, kafka }) =>
      /lists of topics, \w+: (Share|DescribeShare|DescribeTopicPartitions)/.test(label) &&
      !ottla.includes('"errorCode":-1') &&
      (kafka.includes('"errorCode":-1') || (/a partition (in two|twice)/.test(label) && kafka.includes(":122,"))),
  },
  {
    reason: "Ottla refuses a hidden topic that is twice in a request as hidden, and Kafka as repeated",
    matches: ({ label, ottla, kafka }) =>
      label.endsWith("a hidden topic twice") && ottla.includes('"errorCode":29') && kafka.includes('"errorCode":42'),
  },
  {
    reason: "Ottla does not return the id of a hidden topic",
    matches: ({ label, ottla, kafka }) =>
      label.includes("AlterShareGroupOffsets") && kafka.replace(/<id of hidden-[^>]*>/g, zeroUuid) === ottla,
  },
]
