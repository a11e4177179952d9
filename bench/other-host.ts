/**
 * Provides a second host for clients: a network namespace that is connected to this one by a virtual cable.
 *
 * A broker sees an address there that is not loopback, so Ottla sends with sendfile(2) as on a real network. The
 * namespace is removed when the benchmark exits, also because of a signal.
 */
import { NamespaceNetwork, namespacesArePossible } from "../compat/cluster/namespaces.js"

export interface OtherHost {
  /** The address of this machine that the other host can reach. */
  readonly brokerAddress: string
  /** Runs the command that follows it on the other host. */
  readonly commandPrefix: readonly string[]
}

/** The numbers of the hosts in a `NamespaceNetwork`. */
const [thisHost, otherHost] = [0, 1]

/** Without root or `ip`, the result is the reason. */
export async function openOtherHost(): Promise<OtherHost | { readonly missing: string }> {
  const reason = namespacesArePossible()
  if (reason !== undefined) return { missing: `another host needs a network namespace: ${reason}` }
  const network = await NamespaceNetwork.open(otherHost)
  process.once("exit", () => void network.close())
  return { brokerAddress: network.brokerListener(thisHost).bind.host, commandPrefix: network.commandPrefix(otherHost) }
}
