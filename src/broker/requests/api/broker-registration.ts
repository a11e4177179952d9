/**
 * Handles BrokerRegistration on a controller: registers a broker that has started.
 *
 * Behaviour: the response comes when the registration is committed. The broker is fenced at first
 *            (`controller/rules/registration.ts`). Only controllers serve this API. Source: KIP-631, 858, 966.
 */
import { brokerRegistration } from "../../../core/protocol/messages/broker-registration.js"
import { controllerHandler } from "../services.js"

export const brokerRegistrationHandler = controllerHandler(brokerRegistration, (services, request) =>
  services.controller.registerBroker(request),
)
