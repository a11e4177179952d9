/** DescribeConditions: returns the resources of a node that are near their end or have ended. Only Ottla has it. */
import { array, bool, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

/** Special values of `dataCheckAgeMs`. Controllers do not check. */
export const dataCheckAges = { notComplete: -1, notChecked: -2 } as const

export const describeConditions = api({
  name: "DescribeConditions",
  key: 20_022,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    // the receiver, or one of its `voters`
    nodeId: int32(),
  },
  response: {
    errorCode: int16(),
    // of the last metadata record that the node has applied
    metadataOffset: int64({ default: -1 }),
    // the nodes to which the receiver can pass this request
    voters: array({ nodeId: int32() }),
    conditions: array({
      kind: string(),
      isReached: bool(),
      text: string(),
      remedy: string(),
      // the broker at fault; -1: the node that reports
      brokerId: int32({ taggedVersions: "0+", tag: 0, default: -1 }),
    }),
    // what the balancer does, if it runs on this node
    balancer: string({ taggedVersions: "0+", tag: 0 }),
    // time since the last complete check of the logs began
    dataCheckAgeMs: int64({ taggedVersions: "0+", tag: 1, default: dataCheckAges.notChecked }),
  },
})
