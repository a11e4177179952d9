/**
 * Handles ControllerRegistration on the active controller: stores the addresses and supported features of a controller.
 *
 * Behaviour: the features are not checked at the registration, but when the level of a feature is changed. Only
 *            controllers serve this API. Source: KIP-919.
 */
import { controllerRegistration } from "../../../core/protocol/messages/controller-registration.js"
import { controllerHandler } from "../services.js"

export const controllerRegistrationHandler = controllerHandler(controllerRegistration, (services, request) =>
  services.controller.controllerRegistration(request),
)
