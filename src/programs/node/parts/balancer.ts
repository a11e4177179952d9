/** Creates the part of a broker that moves replicas by itself. Its code is loaded when it may have work. */
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import type { Balancer } from "../balancer/balancer.js"
import { balancerSettings, type BalancerSettings } from "../balancer/settings.js"
import type { BrokerPart, PartContext } from "./part.js"
import { MissingCopies } from "../balancer/missing-copies.js"
import { fewReplicas } from "../balancer/few-replicas.js"
import { brokerInCharge } from "../balancer/image-state.js"
import type { Timer } from "../../../core/env/env.js"
import type { Condition } from "../../../core/observe/conditions.js"

/** A timer cannot wait for any time. */
const waitMsMax = 3_600_000

let Loaded: typeof Balancer | undefined

/** A simulation calls this before its run, because an import completes outside its scheduler. */
export async function loadBalancer(): Promise<void> {
  Loaded = (await import("../balancer/balancer.js")).Balancer
}

/** `security`: of connections to the brokers of this cluster. */
export function balancerPart(
  { config, node, nodeId, image, endpointOf, services, onBroken }: PartContext,
  security: ConnectionSecurity | undefined,
): BrokerPart<"balancerStatus"> {
  const settings = () => balancerSettings(node.configs)
  let balancer: Balancer | undefined
  let isServing = false
  let isStopped = false
  const { env, internalErrors } = node
  const missing = new MissingCopies(env.clock)
  let timer: Timer | undefined
  const start = (present: BalancerSettings): void => {
    const dueInMs = missing.dueInMs(image(), present)
    if (!present.evensLoad && dueInMs > 0) {
      if (Number.isFinite(dueInMs)) timer = env.timers.after(Math.min(dueInMs, waitMsMax), follow)
    } else if (Loaded === undefined) loadBalancer().then(follow).catch(onBroken)
    else {
      const address = () => endpointOf(nodeId)!
      const isCutOff = () => services().isCutOff()
      const { absentSinceMs } = missing
      balancer = new Loaded({
        env,
        nodeId,
        image,
        settings,
        address,
        security,
        isCutOff,
        internalErrors,
        absentSinceMs,
      })
    }
  }
  const follow = (): void => {
    timer?.cancel()
    // A single broker has nowhere to move a replica to.
    const present = isServing && !isStopped && image().brokers.size > 1 ? settings() : undefined
    if (present === undefined) {
      balancer?.stop()
      balancer = undefined
      missing.forget()
    } else if (balancer !== undefined) balancer.onMetadata()
    else start(present)
  }
  const fewCopies = (): Condition[] =>
    isServing && brokerInCharge(image()) === nodeId
      ? fewReplicas(image(), {
          factor: node.configs.givenNumber("default.replication.factor"),
          hasMinimum: config.values.has("min.insync.replicas"),
          addsReplicas: settings() !== undefined,
        })
      : []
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
      if (remedy === undefined) return fewCopies()
      return [{ kind: "balancer", level: "near", text: `the balancer ${text}`, remedy }, ...fewCopies()]
    },
    collect() {},
    stop() {
      isStopped = true
      follow()
    },
  }
}
