/**
 * Handles BrokerHeartbeat on a controller: processes the heartbeats of brokers, and notices when a broker's connection
 * closes.
 *
 * Behaviour: a heartbeat keeps the broker's session alive. The controller unfences a broker that has caught up, fences
 *            it or allows it to stop on request, and moves leaderships away from a stuck one
 *            (`controller/broker-life.ts`). Only controllers serve this API. Source: KIP-631, 841, 858.
 */
import { brokerHeartbeat } from "../../../core/protocol/messages/broker-heartbeat.js"
import { controllerHandler } from "../services.js"

export const brokerHeartbeatHandler = controllerHandler(brokerHeartbeat, (services, request, { connection }) => {
  const { brokerId, brokerEpoch } = request
  // The first heartbeat of a connection. If the connection breaks later, the broker may have stopped.
  if (connection.state.heartbeatsOf !== brokerEpoch) {
    connection.state.heartbeatsOf = brokerEpoch
    connection.onClosed(() => services.controller.brokerDisconnected(brokerId, brokerEpoch))
  }
  return services.controller.brokerHeartbeat(request)
})
