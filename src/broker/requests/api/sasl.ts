/**
 * SaslHandshake and SaslAuthenticate: refuses them on a connection that does not expect a login.
 *
 * `authentication/sasl-session.ts` answers the others before they reach a handler.
 */
import { Errors } from "../../../core/protocol/errors.js"
import { saslAuthenticate } from "../../../core/protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../../../core/protocol/messages/sasl-handshake.js"
import { noBytes } from "../../../core/security/sasl/sasl-server.js"
import { nodeHandler } from "../services.js"

export const saslHandlers = [
  nodeHandler(saslHandshake, () => ({ errorCode: Errors.ILLEGAL_SASL_STATE, mechanisms: [] })),
  nodeHandler(saslAuthenticate, () => ({
    errorCode: Errors.ILLEGAL_SASL_STATE,
    errorMessage: "SaslAuthenticate request received after successful authentication",
    authBytes: noBytes,
  })),
]
