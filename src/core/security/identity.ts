/** Describes the sender of a request: its principal and its address. */

/** Immutable. A connection gets a new one when it logs in. */
export interface Identity {
  /** Type and name, such as `User:alice`. */
  readonly principal: string
  /** The IP address of the client, as Node.js writes it. */
  readonly address: string
  /** The client has logged in with a delegation token of the principal. */
  readonly hasToken?: boolean
  /** The sender is known to be a node of the cluster. It may use the APIs between nodes without an ACL. */
  readonly isNode?: boolean
}

export const userPrincipal = (name: string): string => `User:${name}`

/** The principal of connections without authentication. */
export const anonymous = userPrincipal("ANONYMOUS")

/** A broker that writes on its own behalf. It may do everything, so only StoreLetters may turn a principal into it. */
export const brokerItself: Identity = { principal: "", address: "" }

export function splitPrincipal(principal: string): { type: string; name: string } {
  const colon = principal.indexOf(":")
  return { type: principal.slice(0, colon), name: principal.slice(colon + 1) }
}
