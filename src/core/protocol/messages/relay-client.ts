/**
 * RelayClient: a node passes its connection to a client of its HTTP API. Only Ottla has it.
 *
 * The connection loses the node's identity. It continues like a new connection from the client's address, which must
 * log in by the rules of the named listener. So ACLs for hosts and the audit log have the client's address.
 */
import { int16, string } from "../field.js"
import { api } from "../message.js"

export const relayClient = api({
  name: "RelayClient",
  key: 20_004,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: { listenerName: string(), clientAddress: string() },
  // CLUSTER_AUTHORIZATION_FAILED: the sender is not a node; LISTENER_NOT_FOUND: no such listener for this client
  response: { errorCode: int16() },
})
