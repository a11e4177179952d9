/**
 * The intended differences between the responses of Ottla and Apache Kafka, with their reasons.
 *
 * The check fails on any difference that is not in this list.
 */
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
]
