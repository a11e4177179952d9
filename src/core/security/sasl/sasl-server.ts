/** Defines the broker's side of a SASL mechanism. `requests/authentication/` connects it with requests. */

export interface Accepted {
  readonly kind: "accepted"
  readonly user: string
  /** The last message for the client. */
  readonly bytes: Buffer
  /** The client has used a delegation token of the user. */
  readonly hasToken?: boolean
  /** Wall time at which the credential expires. */
  readonly expiresMs?: number
  /** Whether the credential was removed or has expired since the login. A new password does not revoke it. */
  readonly isRevoked?: () => boolean
}

export interface Refused {
  readonly kind: "refused"
  /** The name that the client has claimed. */
  readonly user?: string
  /** For the log only. */
  readonly reason: string
  /** For the client, instead of the general message. It does not depend on what the broker has stored. */
  readonly message?: string
  /** The client gets `message` as a challenge first, and the error after its next message (RFC 7628). */
  readonly isChallenge?: boolean
}

export type SaslStep = Accepted | Refused | { readonly kind: "challenge"; readonly bytes: Buffer }

/** One login: takes the client's messages in order, until a step is not a challenge. Never throws. */
export type SaslServer = (message: Buffer) => SaslStep | Promise<SaslStep>

export const noBytes = Buffer.alloc(0)

export const otherAuthorizationId = (user: string): Refused => ({
  kind: "refused",
  user,
  reason: "the client wants to act as another user",
  message: "Authentication failed: Client requested an authorization id that is different from username",
})
