/** Runs `ottla cluster size`, and prints its result as text or JSON. Warnings do not change the exit code. */
import { exitCodes } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { jsonText, printLines } from "../output.js"
import { measuredCosts } from "./measured-costs.js"
import type { ClusterFlags } from "./session.js"
import { requirementsOf, type SizeFlags } from "./size-flags.js"
import { reasonLines, reasonsOf, warningsOf } from "./sizing-text.js"
import { sizeCluster } from "./sizing.js"

export async function size(io: Io, flags: SizeFlags & Pick<ClusterFlags, "output">): Promise<number> {
  const requirements = requirementsOf(flags)
  const sizing = sizeCluster(requirements, measuredCosts)
  const reasons = reasonsOf(requirements, sizing)
  const warnings = warningsOf(requirements, sizing)
  const data = {
    machines: sizing.machines,
    brokers: sizing.brokers,
    brokersPerMachine: sizing.brokersPerMachine,
    controllers: sizing.controllers,
    partitions: sizing.partitions,
    decidedBy: sizing.decidedBy,
    needs: sizing.needs,
    perMachine: sizing.perMachine,
    isTestedSize: sizing.isTestedSize,
    reasons,
    warnings,
  }
  printLines(io, flags.output === "json" ? [jsonText(data, 2)] : reasonLines(reasons))
  for (const warning of warnings) io.stderr.write(`ottla: ${warning}\n`)
  return exitCodes.ok
}
