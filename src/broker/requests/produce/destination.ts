/** Finds the topic that a part of a Produce request names, and decides whether it takes records. */
import { Errors } from "../../../core/protocol/errors.js"
import { type MetadataImage, type TopicImage, topicById } from "../../metadata/image.js"
import { writeRefusal } from "../../metadata/mirrors.js"
import { isInternalTopic } from "../internal-topics.js"
import type { Failure, TopicData } from "./answers.js"

export const usesTopicIds = (version: number): boolean => version >= 13

export const topicOf = (image: MetadataImage, { name, topicId }: TopicData, version: number): TopicImage | undefined =>
  usesTopicIds(version) ? topicById(image, topicId) : image.topics.get(name)

export const unknownTopic = (version: number): Failure => ({
  errorCode: usesTopicIds(version) ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION,
})

/** Undefined: the partition takes records of clients. */
export function refusalOf(image: MetadataImage, topic: TopicImage, index: number, acks: number): Failure | undefined {
  if (acks !== 0 && acks !== 1 && acks !== -1) return { errorCode: Errors.INVALID_REQUIRED_ACKS }
  if (isInternalTopic(topic.name))
    return { errorCode: Errors.INVALID_TOPIC_EXCEPTION, errorMessage: `Cannot append to internal topic ${topic.name}` }
  const errorMessage = writeRefusal(image, topic.topicId, index)
  return errorMessage === undefined ? undefined : { errorCode: Errors.INVALID_REQUEST, errorMessage }
}
