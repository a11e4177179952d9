/**
 * Handles CreatePartitions on a controller: adds partitions to topics. Brokers forward the request to it.
 *
 * Behaviour: `count` is the new total. Every topic gets a result (`controller/rules/topics.ts`). Versions: v3+ has
 *            quota errors.
 */
import { Errors } from "../../../core/protocol/errors.js"
import { createPartitions } from "../../../core/protocol/messages/create-partitions.js"
import { accessOf } from "../access/access.js"
import { refusals, unlessRefused } from "../access/refusals.js"
import { controllerHandler } from "../services.js"

export const createPartitionsHandler = controllerHandler(createPartitions, async (services, request, context) => {
  const access = accessOf(services, context)
  const results = await unlessRefused(
    request.topics,
    ({ name }) => (access.may("alter", "topic", name) ? undefined : { ...refusals.topic, errorMessage: null }),
    (allowed) =>
      services.controller.createPartitions(allowed, { validateOnly: request.validateOnly }, context.admitPartitions),
  )
  // A repeated name has one result, because the name is the key of the response.
  const answers = new Map(
    request.topics.map(({ name }, index) => {
      const result = results[index]!
      const failure = "failure" in result ? result.failure : undefined
      return [name, { name, errorCode: failure?.errorCode ?? Errors.NONE, errorMessage: failure?.errorMessage ?? null }]
    }),
  )
  return { results: [...answers.values()] }
})
