/**
 * Handles AllocateProducerIds on a controller: assigns a block of producer ids to a broker.
 *
 * Behaviour: no block is assigned twice, also if a response is lost (`controller/rules/producer-ids.ts`). Only
 *            controllers serve this API. Source: KIP-730.
 */
import { allocateProducerIds } from "../../../core/protocol/messages/allocate-producer-ids.js"
import { controllerHandler } from "../services.js"

export const allocateProducerIdsHandler = controllerHandler(allocateProducerIds, (services, request) =>
  services.controller.allocateProducerIds(request),
)
