/** Checks whether a process listens at the address of a broker. The caller decides what follows. */
import { type Env, NetworkError } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import type { Endpoint } from "../metadata/image.js"

/** The result of an attempt to connect: refused, accepted, or no response. */
export type ProbeResult = "refused" | "accepted" | "unreachable"

/** Without a response for this time the result is unknown. */
export const probeTimeoutMs = 500

export async function probe(
  { network, timers }: Pick<Env, "network" | "timers">,
  { host, port }: Pick<Endpoint, "host" | "port">,
): Promise<ProbeResult> {
  const connecting = network.connect({ host, port }).then(
    (connection) => {
      connection.destroy()
      return "accepted" as const
    },
    (error: unknown): ProbeResult => {
      if (!(error instanceof NetworkError)) throw error
      if (error.code === "ECONNREFUSED") return "refused"
      // The process accepted the connection and ended. Another check is needed.
      return error.code === "ECONNRESET" ? "accepted" : "unreachable"
    },
  )
  return (await resultWithin(timers, probeTimeoutMs, connecting)) ?? "unreachable"
}
