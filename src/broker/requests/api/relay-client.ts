/** RelayClient: lets the HTTP API of a node pass a connection to one of its clients. It needs ClusterAction. */
import { ServerConnection } from "../../../core/net/server-connection.js"
import { Errors } from "../../../core/protocol/errors.js"
import { relayClient } from "../../../core/protocol/messages/relay-client.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

export const relayClientHandler = handler(relayClient, (services, { listenerName, clientAddress }, context) => {
  const { connection } = context
  if (!accessOf(services, context).mayCluster("clusterAction"))
    return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED }
  const isRelayed =
    connection instanceof ServerConnection && services.authenticator.relay(connection, listenerName, clientAddress)
  return { errorCode: isRelayed ? Errors.NONE : Errors.LISTENER_NOT_FOUND }
})
