/**
 * Handles UpdateFeatures on a controller: changes the levels of features. Brokers forward the request to it.
 *
 * Behaviour: all updates are done or none (`controller/rules/features.ts`). `validateOnly` changes nothing. Versions:
 *            v2+ has one result for all. Source: KIP-584, 778, 1022.
 */
import { updateFeatures } from "../../../core/protocol/messages/update-features.js"
import { controllerHandler } from "../services.js"

export const updateFeaturesHandler = controllerHandler(updateFeatures, (services, request, { version }) =>
  services.controller.updateFeatures(request, version),
)
