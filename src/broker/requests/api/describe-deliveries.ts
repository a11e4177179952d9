/** DescribeDeliveries: returns the counts of a share group on this broker, for the topics that the sender may see. */
import { Errors } from "../../../core/protocol/errors.js"
import { describeDeliveries } from "../../../core/protocol/messages/describe-deliveries.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

export const describeDeliveriesHandler = handler(describeDeliveries, (services, { groupId }, context) => {
  const access = accessOf(services, context)
  const topics = services.shares.deliveries(groupId).filter(({ topic }) => access.allows("describe", "topic", topic))
  return { errorCode: Errors.NONE, topics }
})
