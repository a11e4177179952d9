/** DescribeLeaderships: returns the partitions that a broker leads, if this one has newer metadata. An API of Ottla. */
import { Errors } from "../../../core/protocol/errors.js"
import { describeLeaderships } from "../../../core/protocol/messages/describe-leaderships.js"
import { handler } from "../services.js"

export const describeLeadershipsHandler = handler(describeLeaderships, (services, { brokerId, metadataOffset }) => {
  const image = services.image()
  const topics = (image.offset > metadataOffset ? [...image.topics.values()] : [])
    .map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.flatMap(({ leader }, index) => (leader === brokerId ? [index] : [])),
    }))
    .filter(({ partitions }) => partitions.length > 0)
  return { errorCode: Errors.NONE, metadataOffset: image.offset, topics }
})
