/** Decides about changes of SCRAM credentials. Source: Kafka's ScramControlManager. */
import { credentialKey, type MetadataImage } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import type { alterUserScramCredentials } from "../../../core/protocol/messages/alter-user-scram-credentials.js"
import { iterationsMax, iterationsMin, scramKeys, scramMechanismOf } from "../../../core/security/sasl/scram.js"
import { isTooLong, tooLongMessage } from "./name-length.js"
import { failure, type Outcome } from "./outcome.js"

type Request = RequestOf<typeof alterUserScramCredentials>
export type CredentialChange = Request["deletions"][number] | Request["upsertions"][number]

export const saltBytesMax = 1024

/** `changes`: all that a request has for one user. Only one is allowed. */
export function alterCredential(image: MetadataImage, changes: readonly CredentialChange[]): Outcome<MetadataRecord> {
  const outcome = decide(image, changes[0]!)
  return "ok" in outcome && changes.length > 1
    ? failure(Errors.DUPLICATE_RESOURCE, "A user credential cannot be altered twice in the same request")
    : outcome
}

function decide(image: MetadataImage, change: CredentialChange): Outcome<MetadataRecord> {
  const { name, mechanism } = change
  const known = scramMechanismOf(mechanism)
  if (name === "") return failure(Errors.UNACCEPTABLE_CREDENTIAL, "Username must not be empty")
  if (isTooLong(name)) return failure(Errors.INVALID_REQUEST, tooLongMessage)
  if (known === undefined) return failure(Errors.UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism")
  if (!("salt" in change))
    return image.credentials.has(credentialKey(mechanism, name))
      ? { ok: { type: "RemoveUserScramCredentialRecord", value: { name, mechanism } } }
      : failure(Errors.RESOURCE_NOT_FOUND, "Attempt to delete a user credential that does not exist")
  const { iterations, salt, saltedPassword } = change
  if (iterations < iterationsMin) return failure(Errors.UNACCEPTABLE_CREDENTIAL, "Too few iterations")
  if (iterations > iterationsMax) return failure(Errors.UNACCEPTABLE_CREDENTIAL, "Too many iterations")
  if (salt.length > saltBytesMax)
    return failure(Errors.UNACCEPTABLE_CREDENTIAL, `The salt has more than ${saltBytesMax} bytes`)
  if (saltedPassword.length === 0) return failure(Errors.UNACCEPTABLE_CREDENTIAL, "The salted password is empty")
  const { storedKey, serverKey } = scramKeys(known, saltedPassword)
  return {
    ok: {
      type: "UserScramCredentialRecord",
      value: { name, mechanism, salt: Buffer.from(salt), storedKey, serverKey, iterations },
    },
  }
}
