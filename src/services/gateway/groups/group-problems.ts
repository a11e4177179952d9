/** The problems with which requests of group consumers are refused. */
import { badField, Problem } from "../../../core/http/problem.js"
import type { Offset, Partition } from "./partitions.js"

const tooSlow = "poll with a smaller max_records, or subscribe with a larger lease_ms"
const separateGateways =
  "If several `ottla gateway` processes share a load balancer, send the position of the last response with each request"

export const replaced = (group: string): Problem =>
  new Problem({
    status: 409,
    slug: "fenced",
    title: "Another consumer has replaced this one",
    field: "consumer_id",
    detail: `a newer consumer of ${group} has subscribed with the same name, and continues from the committed offsets`,
    remedy: "stop this program; consumers that run at the same time need different names",
    kafka: "FENCED_INSTANCE_ID",
  })

export const missingPosition = (): Problem =>
  badField(
    "position",
    "earlier requests of this consumer have named a position, so only its caller knows what it has received",
    "add the position of the last response",
  )

export const missingOffsets = (): Problem =>
  badField(
    "offsets",
    "the commit has no offsets, so it is not known which of the polled records were handled; nothing is committed",
    'send {"offsets": {topic: {partition: offset of the last handled record + 1}}}, or poll and commit with a position',
  )

export const unknownConsumer = (group: string, consumerId?: string): Problem =>
  new Problem({
    status: 404,
    slug: "unknown-consumer",
    title: "The consumer does not exist",
    field: "consumer_id",
    detail: `${group} has no ${consumerId === undefined ? "subscription" : `consumer ${consumerId}`} here, or its lease has ended`,
    remedy: `subscribe: POST /consumers/${encodeURIComponent(group)}/subscribe with {"topics": [...]}. If the records of a poll take longer than the lease, ${tooSlow}. ${separateGateways}`,
    kafka: "UNKNOWN_MEMBER_ID",
  })

export const whichConsumer = (detail: string, otherWay = ""): Problem =>
  new Problem({
    status: 409,
    slug: "which-consumer",
    title: "The group has several consumers",
    field: "consumer_id",
    detail,
    remedy: `${otherWay}add consumer_id to each request, as POST /consumers/{group}/subscribe has returned it`,
  })

export const otherTopics = (group: string, status: 404 | 409): Problem =>
  (status === 404 ? unknownConsumer(group) : whichConsumer("")).with({
    title: "The workers of the group read other topics",
    detail: `the subscriptions of ${group} differ in their topics, isolation or hold`,
    remedy:
      "give each service its own group. After a change of these, subscribe again until the old workers and their lease have ended",
  })

export const beingPolled = (): Problem =>
  new Problem({
    status: 409,
    slug: "being-polled",
    title: "Another request polls this consumer",
    detail: "another request waits for the records of this consumer",
    remedy: "wait for its response, or subscribe one consumer for each client that polls",
    retriable: true,
  })

export const leaseEnded = ({ topic, partition, offset }: Offset, leaseMs: number): Problem =>
  new Problem({
    status: 409,
    slug: "lease-ended",
    title: "No poll holds these records",
    field: `offsets.${topic}.${partition}`,
    detail: `the records of ${topic}-${partition} before ${offset} were not polled, or not committed within the lease of ${leaseMs} ms, so a later poll gets them`,
    remedy: `continue with a poll. If this repeats, ${tooSlow}`,
    kafka: "ILLEGAL_GENERATION",
  })

export const notAssigned = ({ topic, partition }: Partition, field: string): Problem =>
  new Problem({
    status: 409,
    slug: "not-assigned",
    title: "The partition is not assigned to this consumer",
    field,
    detail: `${topic}-${partition} is not assigned to this consumer at present`,
    remedy: `poll first, so that the consumer joins its group; GET /consumers/{group}/{consumerId} shows its partitions. ${separateGateways}`,
    kafka: "REBALANCE_IN_PROGRESS",
  })

export const notRead = ({ topic, partition, offset }: Offset, reached: number): Problem =>
  new Problem({
    status: 400,
    slug: "offset-not-read",
    title: "The consumer has not read up to this offset",
    field: `offsets.${topic}.${partition}`,
    detail: `${offset} is larger than ${reached}, up to which this consumer has read`,
    remedy: `commit at most ${reached}, or poll more records; to skip records, seek first`,
  })

export const notStarted = (group: string, advice: string): Problem =>
  new Problem({
    status: 503,
    slug: "not-now",
    title: "Not possible at present",
    detail: `the start of ${group} at the end of its topics is not committed yet, so the subscription has not begun`,
    remedy: `subscribe again. If this repeats, ${advice}`,
    kafka: "REQUEST_TIMED_OUT",
  })

/** This gateway does not serve the consumer any more. `group-forwarding.ts` repeats the request for some time. */
export class GroupMoved extends Problem {
  constructor(group: string, reason = "its coordinator is changing") {
    super({
      status: 503,
      slug: "not-now",
      title: "Not possible at present",
      detail: `no node serves the group ${group}: ${reason}`,
      remedy: "try again",
      kafka: "NOT_COORDINATOR",
    })
  }
}
