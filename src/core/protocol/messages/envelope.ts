/** Envelope: contains a client's request that a broker forwards to the controller (KIP-590). */
import { bytes, int16, int64, uuid } from "../field.js"
import { api } from "../message.js"

export const envelope = api({
  name: "Envelope",
  key: 58,
  versions: "0",
  flexible: "0+",
  listeners: ["controller"],
  request: {
    // header and body
    requestData: bytes(),
    requestPrincipal: bytes({ nullableVersions: "0+" }),
    clientHostAddress: bytes(),
    // the same for all attempts of a request
    requestId: uuid({ taggedVersions: "0+", tag: 10_000 }),
  },
  response: {
    // header and body
    responseData: bytes({ nullableVersions: "0+", default: null }),
    errorCode: int16(),
    // metadata offset that contains the result of the request
    metadataOffset: int64({ taggedVersions: "0+", tag: 10_000, default: -1 }),
  },
})
