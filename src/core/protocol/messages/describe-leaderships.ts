/**
 * DescribeLeaderships: a broker that gets no metadata asks another one which partitions it still leads. Only Ottla has
 * it.
 */
import { array, int16, int32, int64, uuid } from "../field.js"
import { api } from "../message.js"

export const describeLeaderships = api({
  name: "DescribeLeaderships",
  key: 20_030,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    brokerId: int32(),
    // the sender knows its leaderships as of this offset
    metadataOffset: int64(),
  },
  response: {
    errorCode: int16(),
    metadataOffset: int64({ default: -1 }),
    // empty unless the offset is larger than that of the request
    topics: array({ topicId: uuid(), partitions: array(int32()) }),
  },
})
