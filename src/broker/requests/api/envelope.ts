/**
 * Envelope: handles a client's request that a broker has forwarded to this controller (`forwarding.ts`).
 *
 * Behaviour: the response contains the response to the inner request and the metadata offset that it depends on.
 *            NOT_CONTROLLER: another node is the active controller. A broker's retry gets the first response. The
 *            inner request has the principal and the address of the client. Source: KIP-590.
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { Errors } from "../../../core/protocol/errors.js"
import { envelope } from "../../../core/protocol/messages/envelope.js"
import { decodeSender } from "../envelope-sender.js"
import { forwardedApis } from "../forwarding.js"
import { controllerHandler, type RequestConnection } from "../services.js"

export const envelopeHandler = controllerHandler(envelope, async (services, request, { connection, listenerName }) => {
  if (!services.controller.isActive) return { errorCode: Errors.NOT_CONTROLLER }
  const { requestId, requestData } = request
  const { controller, authorizer } = services
  const identity = decodeSender(request)
  if (typeof identity === "number") return { errorCode: identity }
  const isForwardable = requestData.length >= 2 && forwardedApis.some(({ key }) => key === requestData.readInt16BE())
  if (!isForwardable) return { errorCode: Errors.INVALID_REQUEST }
  // The broker asks again. A refusal would be final for the client.
  if (!authorizer.isLoaded && !authorizer.isUnrestricted(identity)) return { errorCode: Errors.NOT_CONTROLLER }
  const client: RequestConnection = { identity, listenerName, state: {}, onClosed: (run) => connection.onClosed(run) }
  const { refusals } = controller
  const answer = () => services.answerEmbedded(requestData, client, requestId)
  const responseData = await (requestId === zeroUuid ? answer() : controller.answered.once(requestId, answer))
  // The controller lost its leadership, and the next one knows the result.
  if (!controller.isActive && controller.refusals > refusals) return { errorCode: Errors.NOT_CONTROLLER }
  if (responseData === undefined) return { errorCode: Errors.INVALID_REQUEST }
  return { errorCode: Errors.NONE, responseData, metadataOffset: services.image().offset }
})
