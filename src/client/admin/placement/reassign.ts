/** Starts and cancels moves of replicas. */
import { Errors } from "../../../core/protocol/errors.js"
import { BrokerError } from "../../errors.js"
import type { Admin } from "../admin.js"
import type { BrokerState } from "../cluster-state.js"
import type { Reassignment } from "../replicas.js"
import { brokerTimeoutMs } from "./read-state.js"

/**
 * Resolves when the controller has accepted all of them. Rejects with the first refusal; the others may have started.
 */
export async function reassignAll(admin: Admin, wanted: readonly Reassignment[]): Promise<void> {
  for (const { error } of await admin.alterPartitionReassignments(wanted)) {
    // The move was completed in the meantime.
    const isOver = error instanceof BrokerError && error.errorCode === Errors.NO_REASSIGNMENT_IN_PROGRESS
    if (error !== undefined && !isOver) throw error
  }
}

/** Whether the balancer evens the load, and so undoes an uneven placement. False if no broker tells. */
export async function hasBalancer(
  admin: Admin,
  { brokers }: { readonly brokers: readonly Pick<BrokerState, "id" | "fenced">[] },
): Promise<boolean> {
  const name = String(Math.min(...brokers.filter(({ fenced }) => !fenced).map(({ id }) => id)))
  const resources = [{ type: "broker", name, keys: ["ottla.balancer.enable"] }] as const
  const [described] = await admin.describeConfigs(resources, { timeout: brokerTimeoutMs })
  return described?.error === undefined && described?.configs[0]?.value === "true"
}
