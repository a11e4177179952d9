/** Describes the client of a group request, as groups store it and tools show it. */
import type { ClientInfo } from "../coordinator/group/contract.js"
import { fullAddress } from "../../core/security/ip-address.js"
import type { RequestContext } from "./services.js"

export const groupClient = ({ clientId, connection, version }: RequestContext): ClientInfo => ({
  clientId: clientId ?? "",
  clientHost: clientHost(connection.identity.address),
  version,
})

/** An address in Java's format without a host name: a slash, and IPv6 in full length. */
export function clientHost(address: string): string {
  const zone = address.split("%")[1]
  return `/${fullAddress(address)}${zone === undefined ? "" : `%${zone}`}`
}
