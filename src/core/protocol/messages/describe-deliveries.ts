/**
 * DescribeDeliveries: returns what has happened to the records of a share group on one broker. Only Ottla has it.
 *
 * The sums over all brokers describe the group.
 */
import { array, int16, int64, string } from "../field.js"
import { api } from "../message.js"

export const describeDeliveries = api({
  name: "DescribeDeliveries",
  key: 20_020,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: { groupId: string() },
  response: {
    errorCode: int16(),
    topics: array({
      topic: string(),
      // records at this time
      locked: int64(),
      delayed: int64(),
      // records since the start of the broker
      delivered: int64(),
      redelivered: int64(),
      accepted: int64(),
      released: int64(),
      rejected: int64(),
      // their lock has ended
      expired: int64(),
      // archived at the delivery limit
      exhausted: int64(),
      // unfinished offsets that the log has deleted
      deleted: int64({ taggedVersions: "0+", tag: 0, default: 0 }),
      replaced: int64({ taggedVersions: "0+", tag: 1, default: 0 }),
      cancelled: int64({ taggedVersions: "0+", tag: 2, default: 0 }),
      // tombstones of a unique queue
      cancellations: int64({ taggedVersions: "0+", tag: 3, default: 0 }),
    }),
  },
})
