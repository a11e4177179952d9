/** Encodes a commit of offsets, and checks its response. */
import { zeroUuid } from "../../src/core/base/ids.js"
import { Reader } from "../../src/core/base/reader.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { offsetCommit } from "../../src/core/protocol/messages/offset-commit.js"
import { decodeResponseHeader, encodeRequest } from "../../src/core/protocol/request-header.js"
import { BrokerError } from "../../verify/harness/wire-client.js"

const version = 9

export function commitRequest(
  groupId: string,
  memberId: string,
  memberEpoch: number,
  topic: string,
  partitions: readonly number[],
  offsetOf: (partition: number) => number,
): Buffer {
  const request = {
    groupId,
    generationIdOrMemberEpoch: memberEpoch,
    memberId,
    topics: [
      {
        name: topic,
        topicId: zeroUuid,
        partitions: partitions.map((partitionIndex) => ({
          partitionIndex,
          committedOffset: offsetOf(partitionIndex),
          committedMetadata: "",
        })),
      },
    ],
  }
  return Buffer.concat(encodeRequest(offsetCommit, version, 0, "bench", request) as Buffer[])
}

/** Errors: BrokerError if a partition was not committed. */
export function checkCommitAnswer(frame: Buffer): void {
  const reader = new Reader(frame)
  decodeResponseHeader(reader, offsetCommit, version)
  for (const topic of offsetCommit.response.decode(reader, version).topics)
    for (const { partitionIndex, errorCode } of topic.partitions)
      if (errorCode !== Errors.NONE) throw new BrokerError(`commit of ${topic.name}-${partitionIndex}`, errorCode)
}
