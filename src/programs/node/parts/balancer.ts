/** Creates the part of a broker that moves replicas by itself. Its code is loaded when the setting is first on. */
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import type { Balancer } from "../balancer/balancer.js"
import { balancerSettings } from "../balancer/settings.js"
import type { BrokerPart, PartContext } from "./part.js"

let Loaded: typeof Balancer | undefined

/** A simulation calls this before its run, because an import completes outside its scheduler. */
export async function loadBalancer(): Promise<void> {
  Loaded = (await import("../balancer/balancer.js")).Balancer
}

/** `security`: of connections to the brokers of this cluster. */
export function balancerPart(
  { node, nodeId, image, endpointOf, services, onBroken }: PartContext,
  security: ConnectionSecurity | undefined,
): BrokerPart<"balancerStatus"> {
  const settings = () => balancerSettings(node.configs)
  let balancer: Balancer | undefined
  let isServing = false
  let isStopped = false
  const follow = (): void => {
    // A single broker has nowhere to move a replica to.
    if (!isServing || isStopped || image().brokers.size < 2 || settings() === undefined) {
      balancer?.stop()
      balancer = undefined
    } else if (balancer !== undefined) balancer.onMetadata()
    else if (Loaded === undefined) loadBalancer().then(follow).catch(onBroken)
    else {
      const address = () => endpointOf(nodeId)!
      const isCutOff = () => services().isCutOff()
      const { env, internalErrors } = node
      balancer = new Loaded({ env, nodeId, image, settings, address, security, isCutOff, internalErrors })
    }
  }
  return {
    services: { balancerStatus: () => balancer?.status?.text },
    onMetadata: follow,
    onServing() {
      if (isServing) return
      isServing = true
      follow()
    },
    conditions() {
      const { text, remedy } = balancer?.status ?? {}
      return remedy === undefined ? [] : [{ kind: "balancer", level: "near", text: `the balancer ${text}`, remedy }]
    },
    collect() {},
    stop() {
      isStopped = true
      follow()
    },
  }
}
