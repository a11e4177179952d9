/**
 * Handles UnregisterBroker on a controller: removes the registration of a broker. Brokers forward the request to it.
 *
 * Behaviour: replicas stay assigned to the broker, and it stays an eligible leader
 *            (`controller/rules/broker-changes.ts`). Source: KIP-631.
 */
import { unregisterBroker } from "../../../core/protocol/messages/unregister-broker.js"
import { controllerHandler } from "../services.js"

export const unregisterBrokerHandler = controllerHandler(unregisterBroker, (services, request) =>
  services.controller.unregisterBroker(request, services.quorum.voters.get(request.brokerId)?.directoryId),
)
