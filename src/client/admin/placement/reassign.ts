/** Starts and cancels moves of replicas. */
import { Errors } from "../../../core/protocol/errors.js"
import { BrokerError } from "../../errors.js"
import type { Admin } from "../admin.js"
import type { Reassignment } from "../replicas.js"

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
