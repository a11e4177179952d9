/** Writes the principal and the address of a client into an Envelope, and reads them from it (KIP-590). */
import { MalformedError, Reader } from "../../core/base/reader.js"
import type { RequestOf } from "../../core/protocol/message.js"
import { defaultPrincipalData } from "../../core/protocol/messages/default-principal-data.js"
import type { envelope } from "../../core/protocol/messages/envelope.js"
import { type Identity, splitPrincipal } from "../../core/security/identity.js"
import { addressBytes, addressText } from "../../core/security/ip-address.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"

type SenderFields = Pick<RequestOf<typeof envelope>, "requestPrincipal" | "clientHostAddress">

const principalVersion = 0

export function encodeSender({ principal, address, hasToken = false }: Identity): SenderFields {
  const data = { ...splitPrincipal(principal), tokenAuthenticated: hasToken }
  return {
    requestPrincipal: Buffer.concat([
      Buffer.of(0, principalVersion),
      defaultPrincipalData.encodeToBuffer(data, principalVersion),
    ]),
    clientHostAddress: addressBytes(address),
  }
}

export function decodeSender({ requestPrincipal, clientHostAddress }: SenderFields): Identity | ErrorCode {
  const address = addressText(clientHostAddress)
  if (requestPrincipal === null) return Errors.PRINCIPAL_DESERIALIZATION_FAILURE
  try {
    const reader = new Reader(requestPrincipal)
    if (reader.int16() !== principalVersion) return Errors.PRINCIPAL_DESERIALIZATION_FAILURE
    const { type, name, tokenAuthenticated: hasToken } = defaultPrincipalData.read(reader, principalVersion)
    return address === undefined ? Errors.INVALID_REQUEST : { principal: `${type}:${name}`, address, hasToken }
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error
    return Errors.PRINCIPAL_DESERIALIZATION_FAILURE
  }
}
